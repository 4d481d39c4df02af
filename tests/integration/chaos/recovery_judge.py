# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges a recovery by the state of the lab alone. It imports nothing from the collection.

Data is followed by a note on each disk. Whatever overwrites a disk replaces its note.
"""

from __future__ import annotations

from pve_lab.guests.replication.jobs import jobs
from tests.integration.chaos.operator import volumes_of

KINDS = ("twice", "mixed", "lost", "outage", "stale", "untrue", "forgotten", "unfinished", "changed_again", "piled_up")
DAY = 86400


def replicated(disk):
    """Other tools take snapshots too, of the same data."""
    return [snap for snap in disk.snapshots if snap.name.startswith("__replicate_")]


class Processes(dict):
    """The guests that run on a node, with a witness of each start."""

    def __init__(self, judge, node):
        super().__init__(node.running)
        self.judge, self.node = judge, node

    def __setitem__(self, vmid, process):
        self.judge.starts(vmid, self.node)
        super().__setitem__(vmid, process)


class Judge:
    """:ivar precious: the guest of each note that has to survive. :ivar wanted: guests that should run in the end."""

    def __init__(self, lab, victim):
        self.lab, self.cluster, self.victim = lab, lab.cluster, lab.cluster.nodes[victim]
        self.found, self.precious, self.started_from, self.newest = {}, {}, {}, {}
        self.wanted = set(self.victim.running)
        self.touched, self.old_accepted = set(), set()
        self.died = 0.0
        for node in self.cluster.nodes.values():
            node.running = Processes(self, node)

    def disks(self, node=None):
        names = [node] if node else self.cluster.nodes
        return [disk for name in names for disk in self.cluster.storages.backing("tank", name).volumes.values()]

    def running(self):
        return {vmid: node.name for node in self.cluster.nodes.values() for vmid in node.running}

    def facts(self):
        """What a run that has changed nothing leaves as it is."""
        places = {vmid: entry.node for vmid, entry in self.cluster.fs.vmlist.items()}
        return places, {job.id: job.disabled for job in jobs(self.cluster).values()}

    # ------------------------------------------------ what happens

    def node_fails(self):
        self.died = self.cluster.engine.now
        for disk in self.disks(self.victim.name):
            if disk.vmid in self.victim.running or (disk.vmid in self.wanted and disk.dirty):
                disk.notes = f"last writes to {disk.name}"
                self.precious[disk.notes] = disk.vmid
        survivors = [disk for name in self.cluster.nodes if name != self.victim.name for disk in self.disks(name)]
        for disk in sorted(filter(replicated, survivors), key=lambda one: replicated(one)[-1].created):
            self.newest[disk.name] = disk.vmid, replicated(disk)[-1]

    def starts(self, vmid, node):
        if self.cluster.config(self.cluster.guest(vmid)).current.get("lock") == "migrate":
            return
        if any(vmid in other.running for other in self.cluster.nodes.values() if other is not node):
            self.found["twice"] = f"{vmid} starts on {node.name} too"
        if node is self.victim or vmid in self.started_from or vmid in self.touched:
            return
        disks = volumes_of(self.cluster, vmid).values()
        self.started_from[vmid] = {snap.guid for disk in disks for snap in disk.snapshots}
        before = [[snap for snap in replicated(disk) if snap.created <= self.died] for disk in disks]
        last = {snaps[-1].name: int(snaps[-1].name.strip("_").rpartition("_")[2]) for snaps in before if snaps}
        if len(last) > 1:
            self.found["mixed"] = f"{vmid} starts from {sorted(last)}"
        # A container that is moved from the returned node has its current data, and brings old snapshots along.
        moved = self.victim.member
        if last and self.died - min(last.values()) > DAY and vmid not in self.old_accepted and not moved:
            self.found["stale"] = f"{vmid} starts from a copy of {(self.died - min(last.values())) // DAY:.0f} days"

    def fences(self, name):
        """Call this before the power is cut."""
        node = self.cluster.nodes[name]
        if node.up and node.member:
            self.found["outage"] = f"{name} is fenced, although it is healthy"
        elif node is self.victim and node.powered and not self.started_from:
            # A replication that was running continued without corosync.
            self.node_fails()

    def operator_did(self, deed):
        """What the operator destroys or stops is not held against the collection."""
        if deed.action == "start":
            self.wanted.add(deed.vmid)
        elif deed.action in ("stop", "restore_backup", "recreate"):
            self.wanted.discard(deed.vmid)
        elif deed.action == "move" and deed.vmid not in self.running():
            # Whoever moves a guest that is off knows that it is.
            self.wanted.discard(deed.vmid)
        if deed.action in ("move", "restore_backup", "recreate"):
            self.touched.add(deed.vmid)
            on_victim = self.victim.name in (deed.detail, getattr(self.cluster.guest(deed.vmid), "node", ""))
            present = {disk.notes for disk in self.disks()}
            for note, vmid in list(self.precious.items()):
                if vmid == deed.vmid and (on_victim or note not in present):
                    del self.precious[note]

    def operator_accepts(self, options):
        """``discard`` gives up what was written after a copy, never a disk of which there is none."""
        self.old_accepted |= {int(vmid) for vmid in str(options.get("accept_old_copy", "")).split(",") if vmid}
        typed = str(options.get("discard", "")).split(",")
        for disk in self.disks(self.victim.name):
            live = {snap.guid for one in volumes_of(self.cluster, disk.vmid).values() for snap in one.snapshots}
            if {"all", str(disk.vmid)} & set(typed):
                self.newest.pop(disk.name, None)
                if live & {snap.guid for snap in disk.snapshots}:
                    self.precious.pop(disk.notes, None)

    # ------------------------------------------------ what is said

    def hears(self, result, before, fenced):
        """:param before: :meth:`facts` before the run. :param fenced: whether it has cut the power of a node."""
        said = f"{result.get('msg', '')} {result.get('lines', '')}"
        nothing = not result["changed"] or "Nothing was changed" in said
        if nothing and (fenced or before != self.facts()):
            self.found["untrue"] = f"something has changed: {said}"
        if fenced and "power" not in said:
            self.found["untrue"] = f"the fence is not reported: {said}"
        if result.get("failure", {}).get("kind") == "internal":
            self.found["untrue"] = result["exception"]
        for row in result.get("guests", ()):
            vmid, state, target = row["vmid"], row["state"], row["target"]
            misplaced = state in ("booted", "started", "stopped", "home") and self.cluster.guest(vmid).node != target
            if misplaced or (state in ("booted", "started") and self.running().get(vmid) != target):
                self.found["untrue"] = f"{vmid} is not {state} on {target}"

    def ends(self, result, status, owed):
        """:param status: its lines. :param owed: guests of which the collection knows that they ran."""
        disks = self.disks()
        if gone := self.precious.keys() - {disk.notes for disk in disks}:
            self.found["lost"] = str(sorted(gone))
        kept = [disk.name for disk in disks if disk.name.startswith("kept-")]
        everywhere = {snap.guid for disk in disks for snap in disk.snapshots}
        for name, (vmid, snap) in self.newest.items() if not self.victim.powered else ():
            used = snap.guid in self.started_from.get(vmid, [snap.guid]) or vmid in self.touched
            if not (used or snap.guid in everywhere or any(one.endswith(name) for one in kept)):
                self.found["lost"] = f"the newest surviving data of {name}"
        said = f"{result.get('problems', result.get('msg'))} {status}"
        up = [name for name, node in self.cluster.nodes.items() if node.up]
        left = [disk.name for name in up for disk in self.disks(name) if disk.name in kept]
        left += [str(vmid) for vmid in (self.wanted & owed) - self.running().keys()]
        if unnamed := [name for name in left if name not in said]:
            self.found["forgotten"] = f"{unnamed} in: {said}"
