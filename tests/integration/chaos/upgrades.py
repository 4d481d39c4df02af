# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades of several nodes at once while things fail.

``python -m tests.integration.chaos.upgrades --runs 100 --seed 0``.

Jobs are killed, paused and replaced by others without their files. The lab itself is asked whether a node that
was restarted took a guest, the quorum or Ceph with it, and whether all ends as the operator had it.
"""

from __future__ import annotations

import argparse
import random
import sys
from contextlib import suppress
from unittest import mock

from pve_lab.api import nodes as nodes_api
from pve_lab.control import Control
from pve_lab.ha.shutdown import shut_down
from pve_lab.pve.ceph import Ceph
from pve_lab.rehearsal.loss import losses, take_stock
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job, operator_state, outdated, records
from tests.helpers.wire import connected, scratch
from tests.integration.chaos.draw import STORAGES

FAULTS = (
    {"shell": "apt-get .*-y .*upgrade", "effect": {"fail": "E: Sub-process /usr/bin/dpkg returned an error code (1)"}},
    {"task": "qmigrate", "phase": "memory", "effect": {"fail": "migration status error: failed"}},
    {"match": {"method": "POST", "path": "^/pools"}, "effect": {"cut": "after"}},
    {"match": {"method": "POST", "path": "/status$"}, "effect": {"cut": "before"}},
    {"match": {"method": "POST", "path": "/status$"}, "effect": {"cut": "after"}},
    {"match": {"method": "PUT"}, "effect": {"cut": "after"}},
)


def draw_cluster(dice):
    names = [f"pve{number}" for number in range(1, dice.choice((7, 7, 9)) + 1)]
    kinds = ({}, {"ha": True}, {"type": "ct"}, {"hostpci0": "0000:41:00.0"}, {"running": False, "onboot": 1})
    racks = {f"rack{number}": names[number::3] for number in range(3)}
    pool = dice.choice(({"size": 3, "domain": "rack"}, {"size": 4, "domain": "host"}, None))
    return {
        "seed": dice.randrange(10**6),
        "node_defaults": {"release": 9.2, "upgrade": 9.3, "link_speed": "10Gbit", "pci": ["0000:41:00.0"]},
        "nodes": {name: {"boot": f"{dice.randint(30, 150)}s"} for name in names},
        "storages": {"ceph": STORAGES["ceph"]},
        "guests": {
            100 + number: {"node": name, "memory": "1G", "disk": "ceph:4G", **dice.choice(kinds)}
            for number, name in enumerate(names)
        },
        "ha": {"settled": True},
        **({"ceph": {"racks": racks, "pools": {"vms": {"min_size": 2, **pool}}}} if pool else {}),
    }


class UpgradeChaos:
    """:ivar wrong: sentences. :ivar most_away: nodes that the upgrade had down at the same time."""

    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.lab = Lab.from_dict(draw_cluster(self.dice))
        self.cluster = self.lab.cluster
        self.homing = self.dice.choice(("never", "end", "each"))
        self.wrong, self.jobs, self.dead = [], [], []
        self.most_away, self.requests_left = 0, -1

    def job(self, **more):
        options = {"pinned": "stop", "keep_stopped": True, "back_timeout": "5m", "settle_timeout": "3m", **more}
        self.jobs.append(Job(self.lab, parallel_nodes="auto", take_over=True, homing=self.homing, **options))
        return self.jobs[-1].run()

    def restart(self, cluster, node, kind):
        """Judge a restart at the moment at which the lab gets it."""
        ours = {node.name, *(name for name, other in cluster.nodes.items() if other.shutting_down)}
        away = ours | {name for name, other in cluster.nodes.items() if not other.up}
        self.most_away = max(self.most_away, len(ours))
        harm = ["a guest"] if node.running else []
        harm += ["the quorum"] if len(away) * 2 >= len(cluster.nodes) else []
        if "ceph" in cluster.file:
            ceph = Ceph(cluster)
            for service in ("mon", "osd"):
                if ceph.refusal(service, [name for name, on in ceph.daemons[service].items() if on in away]):
                    harm.append("Ceph")
        self.wrong += [f"the restart of {node.name} took {what} with it (away: {sorted(away)})" for what in harm]
        shut_down(cluster, node, kind)

    def request(self):
        self.requests_left -= 1
        if self.requests_left == 0:
            raise Killed

    def trouble(self, step, _node):
        luck = self.dice.random()
        if luck < 0.05:
            self.cluster.faults.add({**self.dice.choice(FAULTS), "count": 1})
        elif luck < 0.06:
            # This job sleeps while another one works.
            self.job(max_nodes=2)
        elif luck < (0.2 if step in ("allow_restarts", "restart") else 0.07):
            # Nodes with guests are spared, so that every guest has to run in the end.
            idle = [node for node in self.cluster.nodes.values() if node.up and not node.shutting_down]
            idle = [node for node in idle if all(entry.node != node.name for entry in self.cluster.fs.vmlist.values())]
            if idle and not self.dead:
                self.dead.append(self.dice.choice(idle))
                self.cluster.power_off(self.dead[0])
                self.lab.advance(10)

    def run(self):
        lab = self.lab
        lab.advance(30)
        before, stock = operator_state(lab), take_stock(self.cluster)
        with scratch(), connected(lab, self.request), mock.patch.object(nodes_api, "shut_down", self.restart):
            for _job in range(3):
                self.requests_left = self.dice.randint(500, 9000)
                with suppress(Killed):
                    self.job(before_step=self.trouble)
                while self.dead:
                    self.cluster.power_on(self.dead.pop())
                lab.advance(self.dice.choice((0, 20, 400)))
            self.requests_left = -1
            Control(self.cluster, lab.gateway).handle("DELETE", "/lab/fault", {})
            lab.advance(400)
            # The first of them may only find that an earlier installation has failed.
            if error := self.job().error and self.job().error:
                self.wrong.append(f"not finished: {error}")
        if (after := (operator_state(lab), outdated(lab), list(records(lab)))) != (before, [], []):
            self.wrong.append(f"it began with {before} and ended with {after}")
        self.wrong += losses(stock, take_stock(self.cluster))
        return self


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=100)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--verbose", action="store_true", help="print the output of each job")
    options = parser.parse_args()
    wrong = parallel = 0
    for seed in range(options.seed, options.seed + options.runs):
        chaos = UpgradeChaos(seed).run()
        for job in chaos.jobs if options.verbose else ():
            print(f"--- {job.owner.who}\n{job.text}{job.error}")
        for text in chaos.wrong:
            print(f"seed {seed}: {text}")
        wrong, parallel = wrong + bool(chaos.wrong), parallel + (chaos.most_away > 1)
    print(f"{options.runs} runs, {parallel} with several nodes down at once, {wrong} wrong")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
