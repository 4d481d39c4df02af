# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recoveries in which random things go wrong: ``python -m tests.chaos.recovery RUNS [FIRST_SEED]``.

The node dies or is cut off, also in the middle of a replication, and may return at any request or command. Controllers
are killed, lose answers, and never have the files of the one before. Only the state of the lab is believed.
"""

from __future__ import annotations

import os
import random
import sys
import tempfile
import threading
from contextlib import suppress
from unittest import mock

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MaybeSent, MobilityError, NodeUnreachable
from tests.integration.inprocess import Killed, LabSession
from tests.integration.lab_host import LabHost
from tests.integration.recovery_case import DISK, alive, datasets, half_replicated, job_states, recover, running, vm

KINDS = ("twice", "mixed", "lost", "unfinished", "changed_again")


class Processes(dict):
    """The guests that run on a node, with a witness of each start."""

    def __init__(self, night, node):
        super().__init__(node.running)
        self.night, self.node = night, node

    def __setitem__(self, vmid, process):
        self.night.starts(vmid, self.node)
        super().__setitem__(vmid, process)


class TroubledHost(LabHost):
    def __init__(self, night):
        super().__init__(night.lab.cluster, "pve2")
        self.night = night

    def run(self, *commands):
        outputs = []
        for command in commands:
            self.night.tick(weight=5)
            outputs += super().run(command)
            self.night.lab.advance(0.3)
        if self.night.loses_answer():
            raise NodeUnreachable("The connection ended during a command.")
        return outputs


class TroubledSession(LabSession):
    def __init__(self, night):
        super().__init__(night.lab, node="pve2")
        self.night = night

    def _ask(self, method, path, params):
        if threading.current_thread() is threading.main_thread():
            self.night.tick(weight=1 if method == "GET" else 3)
        answer = super()._ask(method, path, params)
        if method != "GET" and self.night.loses_answer():
            raise MaybeSent(f"no answer to {method} {path}")
        return answer


def draw_guest(dice, others):
    targets = dice.sample(others, dice.randint(1, min(2, len(others))))
    replicate = {
        node: {"last_sync": f"{dice.randint(30, 900)}s", "schedule": dice.choice(["*/2", "*/15"])} for node in targets
    }
    common = {
        "onboot": dice.randint(0, 1),
        "running": dice.random() < 0.85,
        "startup": f"order={dice.randint(1, 3)}",
        "boot_time": "4s",
    }
    kind = dice.choice(["shared", "container", "vm", "vm"])
    if kind == "shared":
        return vm(disks={"scsi0": "nas:4G"}, replicate=[], **common)
    if kind == "container":
        return {"node": "pve1", "type": "ct", "disk": DISK, "mp0": "tank:1G,mp=/srv", "replicate": replicate} | common
    return vm(disks={f"scsi{n}": DISK for n in range(dice.randint(2, 3))}, replicate=replicate, **common)


class Night:
    def __init__(self, seed):
        dice = self.dice = random.Random(seed)
        nodes = [f"pve{n}" for n in range(1, dice.choice([2, 3, 3, 4]) + 1)]
        self.guests = {100 + n: draw_guest(dice, nodes[1:]) for n in range(dice.randint(1, 4))}
        self.lab = alive(self.guests, nodes=nodes, seed=seed, qdevice=len(nodes) == 2 and dice.random() < 0.5)
        self.node = self.lab.cluster.nodes["pve1"]
        self.found, self.only_here, self.started_from = {}, set(), {}
        self.ticks, self.kill_at, self.return_at, self.calm = 0, None, None, True
        self.died = 0.0
        for node in self.lab.cluster.nodes.values():
            node.running = Processes(self, node)

    def tick(self, weight):
        self.ticks += weight
        if self.return_at is not None and self.ticks >= self.return_at:
            self.return_at = None
            self.lab.cluster.power_on(self.node, self.dice.uniform(0, 3))
            # The controller may be slow just then.
            self.lab.advance(self.dice.choice([0, 4, 8, 40, 100]))
        if self.kill_at is not None and self.ticks >= self.kill_at:
            raise Killed

    def loses_answer(self):
        return not self.calm and self.dice.random() < 0.03

    def starts(self, vmid, node):
        cluster = self.lab.cluster
        if cluster.config(cluster.guest(vmid)).current.get("lock") == "migrate":
            return
        if any(vmid in other.running for other in cluster.nodes.values() if other is not node):
            self.found["twice"] = f"{vmid} starts on {node.name} too"
        if node is not self.node and vmid not in self.started_from:
            disks = [disk for disk in datasets(self.lab, node.name).values() if disk.vmid == vmid]
            self.started_from[vmid] = {snap.guid for disk in disks for snap in disk.snapshots}
            times = {snap.name for disk in disks for snap in self.before_death(disk)[-1:]}
            if len(times) > 1:
                self.found["mixed"] = f"{vmid} starts from {sorted(times)}"

    def before_death(self, disk):
        return [snap for snap in disk.snapshots if snap.created <= self.died]

    def attempt(self, calm, **options):
        """Run a new controller. Return its result, or the error."""
        self.calm, self.kill_at = calm, None if calm else self.ticks + self.dice.randint(1, 260)
        with tempfile.TemporaryDirectory() as home, mock.patch.dict(os.environ, XDG_STATE_HOME=home):
            try:
                session, host = TroubledSession(self), TroubledHost(self)
                return recover(
                    self.lab, session=session, host=host, take_over=True, lower_expected_votes=True, **options
                )
            except (Killed, MobilityError) as error:
                return {"failed": True, "changed": False, "msg": repr(error)}

    def insist(self, **options):
        for calm in [False] * self.dice.randint(0, 3) + [True]:
            result = self.attempt(calm, **options)
            self.lab.advance(self.dice.choice([0, 3, 70]))
        self.return_at = None
        if not result.get("failed") and self.attempt(True, **options)["changed"]:
            self.found["changed_again"] = str(options)
        return result

    def die(self):
        lab, dice = self.lab, self.dice
        lab.advance(dice.uniform(0, 150))
        if (jobs := job_states(lab)) and dice.random() < 0.5:
            job = dice.choice(sorted(jobs))
            with suppress(AssertionError):
                half_replicated(lab, job, jobs[job][0], 100)
        if dice.random() < 0.3:
            lab.cluster.cut_off(self.node)
            lab.advance(20)
            self.attempt(True, powered_off=[])
        for name, disk in datasets(lab, "pve1").items():
            if disk.vmid in self.node.running:
                # Replication to this disk would replace the note with that of its source.
                disk.notes = f"last writes to {name}"
                self.only_here.add(disk.notes)
        self.died = lab.engine.now
        lab.cluster.power_off(self.node)
        lab.advance(dice.choice([10, 10, 400]))

    def play(self):
        lab, dice = self.lab, self.dice
        self.die()
        survivors = [name for name in lab.cluster.nodes if name != "pve1"]
        copies = [(disk.snapshots[-1], disk) for node in survivors for disk in datasets(lab, node).values()]
        newest = {disk.name: (disk.vmid, snap.guid) for snap, disk in sorted(copies, key=lambda pair: pair[0].created)}
        early = dice.random() < 0.4
        self.return_at = self.ticks + dice.randint(1, 250) if early else None
        result = self.insist(restore_redundancy=dice.random() < 0.2)
        lab.advance(10)
        ran = {vmid for vmid, guest in self.guests.items() if guest["running"]}
        if not self.node.powered and (result.get("failed") or set(dict(running(lab))) != ran):
            self.found["unfinished"] = f"recovered: {result.get('msg')} {running(lab)}"
        taken = {vmid for vmid in self.guests if lab.cluster.guest(vmid).node != "pve1"}
        retire = not self.node.powered and dice.random() < 0.3
        if not retire:
            lab.cluster.power_on(self.node)
            lab.advance(dice.choice([70, 400]))
        result = self.insist(state="retired" if retire else "returned")
        disks = [disk for node in lab.cluster.nodes for disk in datasets(lab, node).values()]
        if gone := self.only_here - {disk.notes for disk in disks}:
            self.found["lost"] = str(sorted(gone))
        for name, (vmid, guid) in newest.items() if retire else ():
            saved = any(disk.name.startswith("kept-") and disk.name.endswith(name) for disk in disks)
            if vmid in ran and guid not in self.started_from.get(vmid, ()) and not saved:
                self.found["lost"] = f"the newest surviving data of {name}"
        left = [
            *([result["msg"]] if result.get("failed") else []),
            *(f"{vmid} is off" for vmid in ran & taken - set(dict(running(lab)))),
            *(f"{vmid} is misplaced" for vmid in self.guests if (lab.cluster.guest(vmid).node == "pve1") == retire),
            *(f"{job} is disabled" for job, (_target, state) in job_states(lab).items() if state == "disabled"),
            *(pool for pool in lab.cluster.users.cfg.pools if "/recovery" in pool),
        ]
        return self.found | ({"unfinished": "; ".join(left)} if left else {})


def main(runs, first=0):
    bad = {seed: found for seed in range(first, first + runs) if (found := Night(seed).play())}
    print(*(f"seed {seed}: {found}" for seed, found in bad.items()), f"{len(bad)} of {runs} runs went wrong.", sep="\n")
    return bool(bad)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:] or ["100"])))
