# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ZFS adds to a recovery: waiting receivers, holds, clones, keys, thick volumes, full pools and busy containers.

It has dice of its own, and imports nothing from the collection.
"""

from __future__ import annotations

import random
import re
from collections import Counter

from pve_lab.control import execute
from pve_lab.pve import receivers
from tests.helpers.recovery_case import STORAGES, job_states


class DatasetTroubles:
    def __init__(self, seed, tell):
        self.dice, self.tell = random.Random(f"datasets {seed}"), tell
        self.often = self.dice.choice([0, 0.3, 0.6])
        tank = STORAGES["tank"] | {"thin": not self.happens(), "encrypted": self.happens()}
        self.storages = STORAGES | {"tank": tank}
        self.filled, self.busy = [], []

    def happens(self, share=1.0):
        return self.dice.random() < self.often * share

    def type_on(self, lab, name, line):
        self.tell(f"on {name}:", line)
        return not execute(lab.cluster, lab.cluster.nodes[name], ["sh", "-c", line])["exit"]

    def begin_stream(self, lab, source):
        """Return when a node is in the middle of sending a disk, or has nothing to send."""
        jobs = [job for job, (_target, state) in sorted(job_states(lab).items()) if state == "enabled"]
        if not jobs or not self.happens():
            return
        lab.request("POST", f"/nodes/{source}/replication/{self.dice.choice(jobs)}/schedule_now")
        for _step in range(300):
            if lab.cluster.storages.receivers:
                return
            lab.advance(0.25)

    def strike(self, lab, names):
        """Do to the pools of these nodes what backup tools, curious people and other guests do."""
        for node in (lab.cluster.nodes[name] for name in sorted(names)):
            place = lab.cluster.storages.backing("tank", node.name)
            if not node.up:
                continue
            for disk in list(place.volumes.values()):
                if disk.vmid and lab.cluster.guest(disk.vmid) and lab.cluster.guest(disk.vmid).node != node.name:
                    self._use(lab, node.name, disk)
            if self.happens(0.5):
                self.tell(node.name, "has a full pool")
                self.filled.append((place, place.other))
                place.other += max(0, place.avail - self.dice.choice([2**28, 2**30, 2**31]))
            if place.encrypted and self.happens():
                self.type_on(lab, node.name, "zfs unload-key tank")

    def _use(self, lab, name, disk):
        snapshot = f"tank/{disk.name}@backup-{self.dice.randrange(10**6)}"
        if self.happens(0.4):
            disk.dirty += self.dice.choice([0, 2**20])
            pin = self.dice.choice([f"zfs hold keep {snapshot}", f"zfs clone {snapshot} tank/look-{snapshot[-4:]}"])
            self.type_on(lab, name, f"zfs snapshot {snapshot} && {pin}")
        if disk.format == "subvol" and self.happens():
            disk.touched, disk.busy = 57344, self.dice.random() < 0.5
            self.busy.append(disk)

    def relieve(self, lab, result):
        """Do what a result asks for, and nothing else. Return whether there was something."""
        said, done = " ".join(result.get("problems", ())), False
        for name, line in re.findall(r"run on (\w+): (zfs .*?)\)", said):
            done |= self.type_on(lab, name, line)
        for name, line in re.findall(r"is not loaded on (\w+)\. Run (.*?) there", said):
            done |= self.type_on(lab, name, line)
        if re.search(r"lacks \d|out of space|free", said):
            done |= bool(self.filled)
            self._empty_pools()
        while self.busy and "fuser" in said:
            self.busy.pop().busy, done = False, True
        return done

    def _empty_pools(self):
        while self.filled:
            place, place.other = self.filled.pop()

    def end(self, lab):
        """Remove what would fail replication among the nodes, with or without a recovery."""
        self._empty_pools()
        for node in (node for node in lab.cluster.nodes.values() if node.up):
            place = lab.cluster.storages.backing("tank", node.name)
            place.key_loaded = True
            for disk in list(place.volumes.values()):
                disk.busy = False
                for snapshot in disk.snapshots:
                    snapshot.holds = ()
                if disk.name.startswith("look-"):
                    lab.cluster.storages.free(f"tank:{disk.name}", node.name)

    def harm(self, lab, result, by_hand):
        """Let TCP give up, and return what has gone wrong by kind. :param by_hand: guests that the operator moved."""
        cluster, found = lab.cluster, {}
        for node in cluster.nodes.values():
            for receiver in [item for item in receivers.on(cluster, node) if not item.sending]:
                receiver.kill(receiver.pid)
        lab.advance(5)
        for node in cluster.nodes.values():
            disks = cluster.storages.backing("tank", node.name).volumes.values()
            for disk in (disk for disk in disks if disk.vmid in node.running and disk.vmid not in by_hand):
                if disk.rolled_back > node.running[disk.vmid].started:
                    found["lost"] = f"{disk.name} on {node.name} was set back under its guest"
            kept = Counter(disk.name.split("-", 3)[3] for disk in disks if disk.name.startswith("kept-"))
            if twice := [name for name, number in kept.items() if number > 1]:
                found["piled_up"] = f"{node.name} has several copies of {twice}"
        if failed := [text for text in result.get("problems", ()) if re.search("taken over.*: cannot ", text)]:
            found["untrue"] = f"the plan did not know: {failed}"
        return found
