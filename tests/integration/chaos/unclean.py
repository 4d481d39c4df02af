# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades of clusters that are not clean: ``python -m tests.integration.chaos.unclean --runs 100 --seed 0``.

Jobs are killed and replaced by others without their files. The judge asks the lab itself, and reads only the output.
Between the jobs, the repository changes and somebody resumes without the options. Parts stay down after a boot.
"""

from __future__ import annotations

import argparse
import random
import sys
from collections import Counter
from contextlib import suppress

from pve_lab.pve.parts import is_down, set_state
from pve_lab.pve.repository import publish
from pve_lab.pve.upgrade import has_old_qemu
from pve_lab.rehearsal.loss import losses, take_stock
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job, operator_state, outdated, records
from tests.helpers.wire import connected, scratch

VERDICTS = (
    "stranded",
    "not_finished",
    "refused_late",
    "old_qemu_not_named",
    "not_as_before",
    "versions_not_named",
    "versions_not_kept",
    "round_after_worse_node",
    "resumed_without_safeguards",
)
PARTS = ("link:1", "port:eno2", "path:3600a0980", "pool:tank")
REDUNDANT = {
    "links": ["10.0.0.1<n>", "10.1.0.1<n>"],
    "network": {
        "eno1": {},
        "eno2": {},
        "bond0": {"slaves": ["eno1", "eno2"]},
        "vmbr0": {"address": "10.0.0.1<n>/24", "ports": "bond0"},
    },
    "multipath": {"3600a0980": 2},
}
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
        "node_defaults": {"release": 9.2, "link_speed": "10Gbit", "pci": devices, "boot": "40s", **REDUNDANT},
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
        self.weak = dict.fromkeys(self.lab.cluster.nodes, "")
        """By node, the part that stays down after its next boot."""
        self.published, self.took_newest, self.troubles = 0, False, set()

    def request(self):
        self.requests_left -= 1
        if self.requests_left == 0:
            raise Killed

    def worse_nodes(self):
        cluster = self.lab.cluster
        return [name for name, part in self.weak.items() if is_down(cluster, cluster.nodes[name], part)]

    def watch(self, step, node):
        if step == "start_installation" and (worse := set(self.worse_nodes()) - {node}):
            self.wrong.append(("round_after_worse_node", f"{node} was emptied while {worse} lacked a part"))

    def run_as_advised(self, **more):
        """Return the last job of an operator who repairs the part that is named, or adds the option that is."""
        self.jobs.append(job := Job(self.lab, before_step=self.watch, **self.options, **more))
        error = job.run().error
        if worse := [name for name in self.worse_nodes() if f"{name} is worse than before" in error]:
            self.troubles.add("part")
            set_state(self.lab.cluster, self.lab.cluster.nodes[worse[0]], self.weak[worse[0]], "up")
            return self.run_as_advised(**more)
        if "no longer have" in error and "versions" not in more:
            self.troubles.add("pruned")
            self.took_newest = True
            return self.run_as_advised(versions="newest", **more)
        return job

    def judge_versions(self, job):
        """Only the repository's own changes are of qemu-server. The nodes' sources differ in QEMU from the start."""
        rows = job.report["nodes"] if job.report else ()
        nodes = self.lab.cluster.nodes
        finished = [nodes[row["name"]] for row in rows if row["state"] == "done" and row["name"] in nodes]
        for package in ("qemu-server", "pve-qemu-kvm"):
            if len({node.packages[package] for node in finished}) < 2:
                continue
            if package not in job.report["answer"].partition("Versions differ")[2]:
                self.wrong.append(("versions_not_named", f"finished nodes differ in {package}"))
            if package == "qemu-server" and not self.took_newest:
                self.wrong.append(("versions_not_kept", f"finished nodes differ in {package}"))

    def job(self, **more):
        """Run a job that has no reason to fail, and judge its result."""
        job = self.run_as_advised(**more)
        if job.error:
            self.wrong.append(("stranded" if "stays out of service" in job.error else "not_finished", job.error))
            return
        self.judge_versions(job)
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

    def weaken_nodes(self):
        cluster = self.lab.cluster
        for node in cluster.nodes.values():
            if self.dice.random() < 0.4:
                self.weak[node.name] = self.dice.choice(PARTS)
                set_state(cluster, node, self.weak[node.name], "down-after-boot")

    def change_the_repository(self):
        if self.dice.random() < 0.6:
            self.published += 1
            publish(self.lab.cluster, {"qemu-server": f"9.2.{6 + self.published}"}, prune=self.dice.random() < 0.4)

    def resume_without_options(self):
        """As ``status`` prints the command. An upgrade that has only locked its record has not begun."""
        noted = Job(self.lab).task().record()
        if noted is None or not noted.data or self.dice.random() < 0.5:
            return
        self.troubles.add("bare resume")
        writes = self.lab.gateway.log.writes
        self.jobs.append(job := Job(self.lab, take_over=True))
        if "safeguard proof" not in job.run().error or self.lab.gateway.log.writes != writes:
            self.wrong.append(("resumed_without_safeguards", job.error or "it succeeded"))

    def places(self):
        return {vmid: entry.node for vmid, entry in self.lab.cluster.fs.vmlist.items()}

    def run(self):
        lab = self.lab
        lab.advance(30)
        before, homes, stock = operator_state(lab), self.places(), take_stock(lab.cluster)
        with scratch(), connected(lab, self.request):
            self.lock_a_guest()
            self.break_a_replication_job()
            if self.kills:
                self.weaken_nodes()
            for _job in range(self.kills):
                self.requests_left = self.dice.randint(200, 2500)
                with suppress(Killed):
                    self.job(max_nodes=self.dice.choice((0, 1)))
                self.requests_left = -1
                lab.advance(self.dice.choice((0, 20, 200)))
                self.change_the_repository()
                self.resume_without_options()
            self.job()
            if self.published:
                # What came after its first node is left to the next upgrade.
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
    wrong, troubles = 0, Counter()
    for seed in range(options.seed, options.seed + options.runs):
        chaos = UncleanUpgrade(seed).run()
        for job in chaos.jobs if options.verbose else ():
            print(f"--- {job.owner.who}\n{job.text}{job.error}")
        for verdict, text in chaos.wrong:
            print(f"seed {seed}: {verdict}: {text}", flush=True)
        wrong += bool(chaos.wrong)
        troubles.update(chaos.troubles)
    print(f"{options.runs} runs, {wrong} wrong; runs with each trouble: {dict(troubles)}")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
