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

from pve_lab.pve.upgrade import has_old_qemu
from pve_lab.rehearsal.loss import losses, take_stock
from tests.chaos.wire import connected, scratch
from tests.conformance.client import Lab
from tests.integration.inprocess import Killed
from tests.integration.upgrade_job import Job, operator_state, outdated, records

VERDICTS = ("stranded", "not_finished", "refused_late", "old_qemu_not_named", "not_as_before")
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
    OFF | {"disk": "archive:4G"},
    {"disk": "tank:1G", "replicate": True},
)
QEMU = {"pve-qemu-kvm": "11.0.9-1"}
UPDATES = (
    {"updates": QEMU},
    {"updates": {"pve-qemu-kvm": "11.0.0-3"}},
    {"updates": QEMU | {"intel-microcode": "3.2"}},
    {"reboot_required": True},
)


def draw_cluster(dice):
    names = [f"pve{number}" for number in range(1, dice.choice((3, 4)) + 1)]
    guests, devices = {}, [f"0000:4{number}:00.0" for number in range(2 * len(names))]
    for vmid in range(100, 100 + 2 * len(names)):
        guest = {"node": dice.choice(names), "name": f"g{vmid}", "memory": "1G", "disk": "shared:4G"}
        guest |= dice.choice(GUESTS)
        if "replicate" in guest:
            guest["replicate"] = [name for name in names if name != guest["node"]]
        if "hostpci0" in guest:
            # Two VMs cannot run with the same device.
            guest["hostpci0"] = devices[vmid - 100]
        guests[vmid] = guest | ({} if "type" in guest else {"agent": 1})
    return {
        "seed": dice.randrange(10**6),
        "node_defaults": {"release": 9.2, "link_speed": "10Gbit", "pci": devices, "boot": "40s"},
        "nodes": {name: dict(dice.choice(UPDATES)) for name in names},
        "storages": {
            "shared": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "4T"},
            "tank": {"type": "zfspool", "pool": "tank", "size": "1T"},
            "pbs": {"type": "pbs", "server": "10.0.0.9", "datastore": "a", "size": "5T", "online": dice.random() < 0.3},
            "archive": {
                "type": "nfs",
                "server": "10.0.0.5",
                "export": "/a",
                "content": "images",
                "online": dice.random() < 0.5,
            },
        },
        "guests": guests,
        "ha": {"settled": True},
    }


class UncleanUpgrade:
    """:param cluster: instead of a random one. :ivar wrong: pairs of a verdict and a sentence."""

    def __init__(self, seed, cluster=None, kills=3):
        self.dice, self.kills = random.Random(seed), kills
        self.lab = Lab.from_dict(cluster or draw_cluster(self.dice))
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
        """Run a job that has no reason to fail, and judge its result."""
        self.jobs.append(job := Job(self.lab, **self.options))
        if job.run().error:
            self.wrong.append(("stranded" if "stays out of service" in job.error else "not_finished", job.error))
            return
        said = job.report["answer"] if job.report else job.text
        named = "".join(line for line in said.replace(". ", ".\n").splitlines() if "an older QEMU" in line)
        for node in self.lab.cluster.nodes.values():
            for vmid, process in node.running.items():
                if has_old_qemu(node, process) and f"{vmid} g{vmid}" not in named:
                    self.wrong.append(("old_qemu_not_named", f"{vmid} runs an older QEMU than {node.name} has"))

    def expect_refusal(self, naming):
        self.jobs.append(job := Job(self.lab, **self.options))
        job.run()
        # A proof is read with a POST to the guest agent.
        changes = [entry for entry in self.lab.gateway.log.since(0) if entry.write and "/agent/" not in entry.path]
        if naming not in job.error or changes:
            self.wrong.append(("refused_late", f"{naming} was not refused at the start: {job.error}"))

    def lock_a_guest(self):
        """A running guest with a lock can neither move nor stop. Its operator removes the lock after the refusal."""
        cluster = self.lab.cluster
        restarting = (node for node in cluster.nodes.values() if "intel-microcode" in node.packages_pending)
        vmids = [vmid for node in restarting for vmid in node.running]
        if not vmids or self.dice.random() < 0.5:
            return
        guest = cluster.guest(vmid := self.dice.choice(vmids))
        cluster.set_lock(guest, self.dice.choice(("snapshot", "backup")))
        self.lab.advance(15)
        self.expect_refusal(f"{vmid} g{vmid}")
        cluster.set_lock(guest, None)
        self.lab.advance(15)

    def break_a_replication_job(self):
        """The upgrade has to refuse until that is accepted. Its guest could not move if it failed for good."""
        jobs = self.lab.get("/cluster/replication")
        if not jobs or self.dice.random() < 0.5:
            return
        node, job = self.lab.cluster.nodes[jobs[0]["source"]], jobs[0]["id"]
        node.replication_state[job].update(fail_count=9, error="no route", last_try=int(self.lab.cluster.engine.now))
        self.expect_refusal(job)
        self.options["accept_checks"] = ["replication"]

    def places(self):
        return {vmid: entry.node for vmid, entry in self.lab.cluster.fs.vmlist.items()}

    def run(self):
        lab = self.lab
        lab.advance(30)
        before, homes, stock = operator_state(lab), self.places(), take_stock(lab.cluster)
        with scratch(), connected(lab, self.request):
            self.lock_a_guest()
            self.break_a_replication_job()
            for _job in range(self.kills):
                self.requests_left = self.dice.randint(200, 2500)
                with suppress(Killed):
                    self.job()
                lab.advance(self.dice.choice((0, 20, 200)))
            self.requests_left = -1
            self.job()
        if (after := (operator_state(lab), outdated(lab), list(records(lab)))) != (before, [], []):
            self.wrong.append(("not_as_before", f"it began with {before} and ended with {after}"))
        if self.options["homing"] != "never" and self.places() != homes:
            self.wrong.append(("not_as_before", f"the guests were on {homes} and are on {self.places()}"))
        self.wrong += [("not_as_before", text) for text in losses(stock, take_stock(lab.cluster))]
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
        for verdict, text in chaos.wrong:
            print(f"seed {seed}: {verdict}: {text}", flush=True)
        wrong += bool(chaos.wrong)
    print(f"{options.runs} runs, {wrong} wrong")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
