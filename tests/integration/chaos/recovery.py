# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recoveries in which random things go wrong: ``python -m tests.integration.chaos.recovery RUNS [FIRST_SEED]``.

The node crashes, is shut down or loses its corosync, also in the middle of a replication, and may return at any
request or command. Controllers are killed, lose answers, and never have the files of the one before. Between the runs
an operator works by hand, names the wrong node, and follows the printed advice. One seed alone prints what happens.
"""

from __future__ import annotations

import random
import re
import sys
from contextlib import suppress
from functools import partial

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NodeUnreachable
from ansible_collections.pve.mobility.plugins.module_utils.api.transport import NoHttpAnswer
from ansible_collections.pve.mobility.plugins.module_utils.surface import run_module_work
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from ansible_collections.pve.mobility.plugins.modules import recover_node, status_info
from tests.helpers.inprocess import Killed
from tests.helpers.lab_host import LabHost
from tests.helpers.recovery_case import DISK, alive, half_replicated, job_states, vm
from tests.helpers.wire import ACCESS, connected, scratch
from tests.integration.chaos.dataset_troubles import DatasetTroubles
from tests.integration.chaos.operator import Operator, advised_options
from tests.integration.chaos.recovery_judge import Judge

VICTIM = "pve1"
BYSTANDER = "pve5"
"""Has no copies, and may lose its corosync too."""


class TroubledHost(LabHost):
    def __init__(self, night, name):
        super().__init__(night.lab.cluster, name)
        self.night = night

    def run(self, *commands):
        outputs = []
        for command in commands:
            self.night.tick(weight=10)
            outputs += super().run(command)
            self.night.lab.advance(0.3)
        if self.night.loses_answer(0.03):
            raise NodeUnreachable("The connection ended during a command.")
        return outputs


def draw_guest(dice, others):
    replicate = {}
    for node in dice.sample(others, dice.randint(1, min(2, len(others)))):
        replicate[node] = {"last_sync": f"{dice.randint(30, 900)}s", "schedule": dice.choice(["*/2", "*/15"])}
        if dice.random() < 0.12:
            replicate[node] = {"last_sync": "90d", "disable": True}
    common = {
        "onboot": dice.randint(0, 1),
        "running": dice.random() < 0.85,
        "startup": f"order={dice.randint(1, 3)}",
        "boot_time": "4s",
        "memory": dice.choice(["1G", "1G", "8G"]),
    }
    if dice.random() < 0.1:
        common["lock"] = "backup"
    kind = dice.choice(["shared", "container", "vm", "vm", "partly replicated", "not replicated"])
    if kind == "shared":
        return vm(disks={"scsi0": "nas:4G"}, replicate=[], **common)
    if kind == "container":
        return {"node": VICTIM, "type": "ct", "disk": DISK, "mp0": "tank:1G,mp=/srv", "replicate": replicate} | common
    if kind == "partly replicated":
        return vm(disks={"scsi0": DISK, "scsi1": "tank:2G,replicate=0"}, replicate=replicate, **common)
    disks = {f"scsi{n}": DISK for n in range(dice.randint(2, 3))}
    return vm(disks=disks, replicate=replicate if kind == "vm" else [], **common)


class Night:
    """:ivar options: what the operator has added to the command so far. :ivar hosts: API hosts and inventory."""

    def __init__(self, seed, tell=lambda *_words: None):
        dice = self.dice = random.Random(seed)
        self.hosts = [f"pve{n}" for n in range(1, dice.choice([2, 3, 3, 4, 5]) + 1)]
        self.guests = {100 + n: draw_guest(dice, self.hosts[1:4]) for n in range(dice.randint(1, 4))}
        neighbour = vm(node="pve2", memory=dice.choice(["1G", "1G", "56G"]), disks={"scsi0": "nas:4G"}, replicate=[])
        backups = [
            {
                "storage": "nas",
                "volume": f"backup/vzdump-qemu-{vmid}-2026_11_21-01_00_00.vma",
                "size": "1G",
                "age": "2d",
            }
            for vmid in self.guests
        ]
        self.troubles = DatasetTroubles(seed, tell)
        self.lab = alive(
            self.guests | {300: neighbour},
            nodes=self.hosts,
            storages=self.troubles.storages,
            volumes=backups,
            seed=seed,
            qdevice=len(self.hosts) == 2 and dice.random() < 0.5,
        )
        self.cluster, self.node = self.lab.cluster, self.lab.cluster.nodes[VICTIM]
        self.judge, self.operator = Judge(self.lab, VICTIM), Operator(self.lab, dice, "tank")
        self.meddles = dice.random() < 0.7
        self.options, self.tell, self.fenced = {}, tell, False
        self.ticks, self.kill_at, self.return_at, self.calm = 0, None, None, True
        self.booted_by = 0.0

    # ------------------------------------------------ faults

    def tick(self, weight=1):
        self.ticks += weight
        if self.return_at is not None and self.ticks >= self.return_at and not self.node.powered:
            self.return_at = None
            self.tell(VICTIM, "is switched on")
            self.cluster.power_on(self.node, self.dice.uniform(0, 3))
            self.booted_by = self.lab.now + 3
            # The controller may be slow just then.
            self.lab.advance(self.dice.choice([0, 4, 8, 40, 100]))
        if self.kill_at is not None and self.ticks >= self.kill_at:
            raise Killed

    def loses_answer(self, chance):
        return not self.calm and self.dice.random() < chance

    def on_the_wire(self):
        self.tick()
        if self.loses_answer(0.005):
            raise NoHttpAnswer("connection lost", True)

    def fail(self):
        lab, dice, cluster = self.lab, self.dice, self.cluster
        lab.advance(dice.uniform(70, 220))
        enabled = {job: target for job, (target, state) in job_states(lab).items() if state == "enabled"}
        if enabled and dice.random() < 0.5:
            job = dice.choice(sorted(enabled))
            with suppress(AssertionError):
                half_replicated(lab, job, enabled[job], 100)
        self.troubles.begin_stream(lab, VICTIM)
        fate = dice.choice(["crash", "crash", "cut off", "shutdown", "corosync", "corosync"])
        self.tell(VICTIM, "fails:", fate)
        if fate == "shutdown":
            lab.post(f"/nodes/{VICTIM}/status", {"command": "shutdown"})
            while self.node.powered:
                lab.advance(5)
        elif fate == "cut off":
            cluster.cut_off(self.node)
            lab.advance(20)
            self.attempt(True)
        self.judge.node_fails()
        if fate == "corosync":
            cluster.leave(self.node)
        elif self.node.powered:
            cluster.power_off(self.node)
        if BYSTANDER in self.hosts and dice.random() < 0.7:
            cluster.leave(cluster.nodes[BYSTANDER])
            self.hosts = [BYSTANDER, *self.hosts[:-1]]
        lab.advance(dice.choice([10, 10, 400]))
        self.troubles.strike(lab, set(self.hosts) - {VICTIM})

    # ------------------------------------------------ runs

    def module(self, program, options, check=False):
        work = program.work
        if program is recover_node:
            work = partial(work, host=TroubledHost(self, next(one for one in self.hosts if one != options["node"])))
        params = ArgumentSpecValidator(program.SPEC).validate(ACCESS | {"api_host": self.hosts} | options)
        assert not params.error_messages, params.error_messages
        return run_module_work(program.SPEC, work, params.validated_parameters, check=check, report=SILENT)

    def playbook_with_fence(self, options):
        plan = self.module(recover_node, options | {"fencing": "planned"}, check=True)
        if plan.get("failed"):
            return plan
        if plan["needs_proof"]:
            self.cut_power(options["node"])
            options = options | {"fencing": "done"}
        return self.module(recover_node, options)

    def cut_power(self, name):
        self.tell(name, "is fenced")
        self.judge.fences(name)
        self.fenced, self.return_at = True, None
        # The lab cannot cut the power of a node that is still booting.
        if self.lab.now < self.booted_by:
            self.lab.advance(self.booted_by - self.lab.now)
        if self.cluster.nodes[name].powered:
            self.cluster.power_off(self.cluster.nodes[name])
        self.lab.advance(10)

    def attempt(self, calm, fence=False, **options):
        """Run the playbook on a new controller, and return its result."""
        self.calm, self.kill_at = calm, None if calm else self.ticks + self.dice.randint(1, 600)
        self.fenced, before = False, self.judge.facts()
        options = {"node": VICTIM, "take_over": True} | self.options | options
        self.judge.operator_accepts(options)
        self.tell("run:", options, "with fence" * fence)
        try:
            with scratch(), connected(self.lab, self.on_the_wire):
                result = self.playbook_with_fence(options) if fence else self.module(recover_node, options)
        except Killed:
            self.tell("  is killed")
            return {"failed": True, "msg": ""}
        self.tell(*(f"  {line}\n" for line in result.get("lines") or [result["msg"]]))
        self.judge.hears(result, before, self.fenced)
        if calm and self.fenced and "lines" not in result:
            self.judge.found.setdefault("outage", f"fenced, and then refused: {result['msg']}")
        return result

    def retry(self, **options):
        """Run it until it is not disturbed, and as long as it has new advice."""
        for _run in range(self.dice.randint(0, 3)):
            self.follow_advice(self.attempt(False, **options))
            self.pause()
        for _run in range(4):
            result = self.attempt(True, **options)
            if not self.follow_advice(result):
                break
            self.pause()
        else:
            result = self.attempt(True, **options)
        self.return_at = None
        again = {} if result.get("failed") else self.attempt(True, **options)
        # A job may have met a full pool since, and is rightly run again.
        if again.get("changed") and "out of space" not in again.get("msg", ""):
            self.judge.found["changed_again"] = str(options)
        return result

    # ------------------------------------------------ the operator

    def follow_advice(self, result):
        """Return whether there was something new to try."""
        before, deeds, restarted = dict(self.options), len(self.operator.deeds), False
        for name, value in advised_options(" ".join([result.get("msg", ""), *result.get("lines", ())])).items():
            if name == "lower_expected_votes" or self.dice.random() < 0.7:
                self.options[name] = sorted({*before.get(name, ()), *value}) if name == "accept" else value
        for line in result.get("lines", ()) if self.meddles and not self.node.powered else ():
            restore = re.search(r"is off, run on (\w+): (.*qmrestore.*)", line)
            if restore and self.dice.random() < 0.3:
                self.tell("operator:", restore[2])
                self.operator.type_on(*restore.groups())
                # On a full pool the restore fails, after the configuration has gone. The operator sees that.
                self.judge.wanted &= set(self.cluster.fs.vmlist)
        if f"Restart {VICTIM} now" in f"{result.get('msg')} {result.get('lines')}":
            self.tell("operator: restarts", VICTIM)
            self.cluster.power_off(self.node)
            self.cluster.power_on(self.node)
            self.lab.advance(200)
            restarted = True
        for row in result.get("guests", ()) if self.meddles else ():
            if row["missing"] and row["state"] in ("booted", "stopped") and self.dice.random() < 0.6:
                self.operator.act("add_disk", row["vmid"])
        self.account_for(deeds)
        return self.troubles.relieve(self.lab, result) or restarted or self.options != before

    def pause(self, most=2):
        self.lab.advance(self.dice.choice([0, 3, 70]))
        for _action in range(self.dice.randint(0, most) if self.meddles else 0):
            deeds = len(self.operator.deeds)
            self.operator.act(vmid=self.dice.choice(sorted(self.guests)))
            self.account_for(deeds)

    def account_for(self, first):
        for deed in self.operator.deeds[first:]:
            self.tell("operator:", deed)
            self.judge.operator_did(deed)

    def name_the_wrong_node(self):
        wrong = self.operator.wrong_node(VICTIM)
        if not self.cluster.nodes[wrong].member:
            return
        options = {"node": wrong, "lower_expected_votes": self.dice.random() < 0.5}
        if self.dice.random() < 0.7:
            self.attempt(True, fence=True, **options)
        else:
            self.attempt(True, powered_off=[wrong], **options)

    # ------------------------------------------------ the night and the days after

    def play(self):
        """Return what has gone wrong, by kind."""
        lab, dice, judge = self.lab, self.dice, self.judge
        self.fail()
        if dice.random() < 0.4:
            self.name_the_wrong_node()
        if judge.found:
            return judge.found
        proof = {"fence": True} if self.node.powered or dice.random() < 0.3 else {"powered_off": [VICTIM]}
        self.return_at = self.ticks + dice.randint(1, 600) if dice.random() < 0.4 else None
        result = self.retry(restore_redundancy=dice.random() < 0.2, **proof)
        judge.found |= self.troubles.harm(lab, result, judge.touched)
        lab.advance(10)
        taken = {vmid for vmid in self.guests if getattr(self.cluster.guest(vmid), "node", VICTIM) != VICTIM}
        # Without a quorum, or after an early return, nothing may have been recorded.
        seen = not self.node.powered and "lines" in result and self.cluster.quorate(self.cluster.nodes["pve2"])
        owed = set(self.guests) if seen else taken
        if not self.node.powered and not self.operator.deeds and "lines" not in result:
            judge.found["unfinished"] = f"recovered: {result['msg']}"
        self.pause(most=4)
        retire = seen and dice.random() < 0.3
        self.troubles.end(lab)
        self.repair(retire)
        self.troubles.strike(lab, {VICTIM})
        self.options = {"discard": "all"} if dice.random() < 0.4 else {}
        self.pause()
        result = self.retry(state="retired" if retire else "returned")
        lab.advance(dice.choice([15, 1000]))
        self.calm, self.kill_at = True, None
        with scratch(), connected(lab):
            told = self.module(status_info, {})
        self.tell(*(f"{line}\n" for line in told["lines"]))
        judge.ends(result, told["lines"], owed)
        if not self.operator.deeds and (left := self.left_to_do(result, told, taken, retire)):
            judge.found["unfinished"] = "; ".join(left)
        return judge.found

    def repair(self, retire):
        for node in self.cluster.nodes.values():
            if node.powered and not node.member:
                self.cluster.reconnect(node)
            elif not node.powered and not retire:
                self.cluster.power_on(node)
        self.lab.advance(self.dice.choice([70, 400]))

    def left_to_do(self, result, told, taken, retire):
        """If the operator has only run the playbook, it has to end. Guests may have no room or no copy, though."""
        disabled = any(
            job.get("disable") for guest in self.guests.values() for job in dict(guest["replicate"]).values()
        )
        locked = any("lock" in guest for vmid, guest in self.guests.items() if vmid not in taken)
        if disabled or locked:
            return []
        stranded = retire and taken != set(self.guests)
        places = {vmid: self.cluster.guest(vmid).node for vmid in taken}
        return [
            *([result["msg"]] if result.get("failed") else []),
            *(f"{vmid} is off" for vmid in self.judge.wanted & taken - self.judge.running().keys()),
            *(f"{vmid} is misplaced" for vmid, node in places.items() if (node == VICTIM) == retire),
            *(f"{job} is disabled" for job, (_target, state) in job_states(self.lab).items() if state == "disabled"),
            *(f"the {row['title']} is recorded" for row in told["work"] if not stranded),
        ]


def main(runs, first=0):
    bad = 0
    for seed in range(first, first + runs):
        if found := (Night(seed, print) if runs == 1 else Night(seed)).play():
            bad += 1
            print(f"seed {seed}: {found}", flush=True)
    print(f"{bad} of {runs} runs went wrong.")
    return bool(bad)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:] or ["100"])))
