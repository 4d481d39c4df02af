# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests crash, get I/O errors or are paused by a person, and targets die after an arrival."""

from __future__ import annotations

import random
from dataclasses import replace

from tests.integration.chaos.draw import Event

KINDS = ("crash", "io-error", "pause", "target-dies")


def with_mishaps(case):
    dice = random.Random(f"mishaps {case.seed}")
    events = list(case.events)
    for _mishap in range(dice.choice((1, 1, 2))):
        kind = dice.choice(KINDS)
        fields = {"kind": kind, "pick": dice.randrange(100), "after_arrival": kind == KINDS[-1] or dice.random() < 0.7}
        fields["delay"] = round(10 ** dice.uniform(-0.5, 1.7), 1)
        events.insert(0, Event(0.0, "mishap", fields))
    return replace(case, events=tuple(events))


class Mishaps:
    """What has happened to guests.

    :ivar struck: by guest, the kind of its mishap and the time.
    :ivar paused_in_transit: VMs that a person has paused, and that were migrating at the repair. They arrive paused.
    """

    def __init__(self, run):
        self.run, self.cluster, self.struck = run, run.cluster, {}
        self.paused_in_transit = set()
        self.homes = {vmid: entry.node for vmid, entry in self.cluster.fs.vmlist.items()}

    def _process(self, vmid):
        return self.cluster.nodes[self.cluster.fs.vmlist[vmid].node].running.get(vmid)

    def _state(self, vmid):
        if not self.cluster.nodes[self.cluster.fs.vmlist[vmid].node].powered:
            return "unknown"
        return getattr(self._process(vmid), "qmpstatus", "stopped")

    def _candidates(self, fields):
        # Proxmox VE refuses to pause a guest that a task has locked.
        busy = {task.id for task in self.cluster.tasks.running() if fields["kind"] == "pause"}
        return [
            vmid
            for vmid, entry in sorted(self.cluster.fs.vmlist.items())
            if self._state(vmid) == "running" and str(vmid) not in busy and vmid not in self.struck
            if entry.type == "qemu" or fields["kind"] in ("crash", "target-dies")
            if entry.node != self.homes[vmid] or not fields["after_arrival"]
        ]

    def happen(self, fields):
        engine = self.cluster.engine
        until = engine.now + 300
        while not self._candidates(fields) and not self.run.repaired and engine.now < until:
            yield engine.sleep(1.0)
        yield engine.sleep(fields["delay"])
        if self.run.repaired or not (candidates := self._candidates(fields)):
            return
        vmid, kind = candidates[fields["pick"] % len(candidates)], fields["kind"]
        node = self.cluster.nodes[self.cluster.fs.vmlist[vmid].node]
        self.run.say(f"{vmid} on {node.name}: {kind}")
        self.struck[vmid] = kind, engine.now
        self.run.judge.fallen.add(vmid)
        if kind == "target-dies":
            self.run.order("/lab/node", {"node": node.name, "action": "power-off"})
        elif kind == "crash":
            del node.running[vmid]
        elif kind == "io-error":
            self._process(vmid).qmpstatus = kind
        else:
            self.run.judge.paused_on_purpose.add(vmid)
            self.cluster.tasks.fork_worker(node, "qmpause", str(vmid), "someone@pve", lambda _task: iter(()))
            self._process(vmid).qmpstatus = "paused"

    def repair(self):
        """Return what was done to guests that a person had paused, and undo the mishaps."""
        resumed = {entry.path.split("/")[4] for entry in self.run.lab.gateway.log.since(0) if self._resumes(entry)}
        for vmid in self.struck:
            if self._state(vmid) in ("paused", "io-error"):
                self._process(vmid).qmpstatus = "running"
                node = self.cluster.nodes[self.cluster.fs.vmlist[vmid].node]
                self.cluster.tasks.fork_worker(node, "qmresume", str(vmid), "someone@pve", lambda _task: iter(()))
        moving = {int(task.id) for task in self.cluster.tasks.running() if task.type == "qmigrate"}
        self.paused_in_transit = self.run.judge.paused_on_purpose & moving
        self.run.judge.paused_on_purpose.clear()
        return [f"{vmid} was paused on purpose, and the collection has resumed it." for vmid in sorted(resumed)]

    def _resumes(self, entry):
        if not entry.path.endswith("/status/resume"):
            return False
        kind, when = self.struck.get(int(entry.path.split("/")[4]), ("", 0.0))
        return kind == "pause" and entry.time > when
