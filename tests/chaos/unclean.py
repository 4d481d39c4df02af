# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades of clusters that are not clean: ``python -m tests.chaos.unclean --runs 100 --seed 0``.

Jobs are killed and replaced by others without their files. The judge asks the lab itself, and reads only the output.
"""

from __future__ import annotations

import argparse
import random
import sys
from contextlib import suppress

from tests.chaos.wire import connected, scratch
from tests.conformance.client import Lab
from tests.integration.inprocess import Killed
from tests.integration.upgrade_job import Job, operator_state, outdated, records

OFF = {"running": False, "onboot": 1}
GUESTS = (
    {},
    {"ha": True},
    {"type": "ct"},
    {"hostpci0": "0000:41:00.0"},
    {"failing": ["serves"]},
    {"failing": ["serves"], "hostpci0": "0000:41:00.0"},
    {"failing": ["serves"], "type": "ct"},
    {"running": {"qemu": "10.1.2"}},
    OFF | {"lock": "suspended"},
    OFF | {"lock": "snapshot"},
    {"disk": "tank:1G", "replicate": True},
)
QEMU = {"pve-qemu-kvm": "11.0.9-1"}
UPDATES = (
    {"updates": QEMU},
    {"updates": QEMU},
    {"updates": QEMU | {"intel-microcode": "3.2"}},
    {"reboot_required": True},
)


def draw_cluster(dice):
    names = [f"pve{number}" for number in range(1, dice.choice((3, 4)) + 1)]
    guests = {}
    for vmid in range(100, 100 + 2 * len(names)):
        guest = {"node": dice.choice(names), "name": f"g{vmid}", "memory": "1G", "disk": "shared:4G"}
        guest |= dice.choice(GUESTS)
        if "replicate" in guest:
            guest["replicate"] = [name for name in names if name != guest["node"]]
        guests[vmid] = guest | ({} if "type" in guest else {"agent": 1})
    return {
        "seed": dice.randrange(10**6),
        "node_defaults": {"release": 9.2, "link_speed": "10Gbit", "pci": ["0000:41:00.0"], "boot": "40s"},
        "nodes": {name: dict(dice.choice(UPDATES)) for name in names},
        "storages": {
            "shared": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "4T"},
            "tank": {"type": "zfspool", "pool": "tank", "size": "1T"},
            "pbs": {"type": "pbs", "server": "10.0.0.9", "datastore": "a", "size": "5T", "online": dice.random() < 0.3},
        },
        "guests": guests,
        "ha": {"settled": True},
    }


class UncleanUpgrade:
    """:ivar wrong: sentences."""

    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.lab = Lab.from_dict(draw_cluster(self.dice))
        self.options = {
            "pinned": "stop",
            "keep_stopped": True,
            "take_over": True,
            "homing": self.dice.choice(("never", "end", "each")),
            "policy": {"proof": "serves", "boot_timeout": "1m"},
        }
        self.wrong, self.jobs, self.requests_left = [], [], -1

    def request(self):
        self.requests_left -= 1
        if self.requests_left == 0:
            raise Killed

    def job(self):
        self.jobs.append(job := Job(self.lab, **self.options))
        job.run()
        if "stays out of service" in job.error:
            self.wrong.append(f"a node was stranded: {job.error}")
        return job

    def break_a_replication_job(self):
        """It keeps failing, so the upgrade has to refuse until that is accepted."""
        jobs = self.lab.get("/cluster/replication")
        if not jobs or self.dice.random() < 0.5:
            return
        node, job = self.lab.cluster.nodes[jobs[0]["source"]], jobs[0]["id"]
        node.replication_state[job].update(fail_count=9, error="no route", last_try=int(self.lab.cluster.engine.now))
        if job not in self.job().error or self.lab.gateway.log.writes:
            self.wrong.append("a failing job was not refused at the start")
        self.options["accept_checks"] = ["replication"]

    def run(self):
        lab = self.lab
        lab.advance(30)
        before = operator_state(lab)
        with scratch(), connected(lab, self.request):
            self.break_a_replication_job()
            for _job in range(2):
                self.requests_left = self.dice.randint(200, 1200)
                with suppress(Killed):
                    self.job()
                lab.advance(self.dice.choice((0, 20, 200)))
            self.requests_left = -1
            last = self.job()
        if last.error:
            self.wrong.append(f"not finished: {last.error}")
        if (after := (operator_state(lab), outdated(lab), list(records(lab)))) != (before, [], []):
            self.wrong.append(f"it began with {before} and ended with {after}")
        said = last.report["answer"] if last.report else last.text
        named = "".join(line for line in said.replace(". ", ".\n").splitlines() if "an older QEMU" in line)
        for node in lab.cluster.nodes.values():
            for vmid, process in node.running.items():
                if process.type == "qemu" and process.qemu != node.qemu and f"{vmid} g{vmid}" not in named:
                    self.wrong.append(f"{vmid} runs QEMU {process.qemu} on {node.name}, and the result does not say so")
        return self


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=100)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--verbose", action="store_true", help="print the output of each job")
    options = parser.parse_args()
    wrong = 0
    for seed in range(options.seed, options.seed + options.runs):
        chaos = UncleanUpgrade(seed).run()
        for job in chaos.jobs if options.verbose else ():
            print(f"--- {job.owner.who}\n{job.text}{job.error}")
        for text in chaos.wrong:
            print(f"seed {seed}: {text}", flush=True)
        wrong += bool(chaos.wrong)
    print(f"{options.runs} runs, {wrong} wrong")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
