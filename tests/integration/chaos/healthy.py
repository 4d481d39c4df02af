# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades of healthy clusters: ``python -m tests.integration.chaos.healthy --runs 100 --seed 0``.

Nothing fails, and nobody interferes. The cluster only does what Proxmox VE does by itself (docs/proxmox-ve.md §20).
One run with the defaults has to upgrade every node, and no restart may take a guest with it.
"""

from __future__ import annotations

import argparse
import random
import sys
from collections import Counter
from unittest import mock

from pve_lab.api import nodes as nodes_api
from pve_lab.ha.shutdown import shut_down
from pve_lab.rehearsal.loss import losses, take_stock
from tests.helpers.client import Lab
from tests.helpers.drift_case import run
from tests.helpers.upgrade_job import Job, operator_state, outdated, records
from tests.helpers.wire import connected, scratch
from tests.integration.chaos.everyday import start_everyday_tasks

STATES = (
    "daily-update",
    "replication",
    "replication-queue",
    "ha",
    "balancer",
    "failback",
    "kept-apart",
    "slow-pvestatd",
    "on-demand-storage",
    "vlan-tags",
    "sdn",
    "ovs",
    "ceph",
    "onboot",
    "backups",
    "local-disks",
)
SETUPS = ("host-cpu", "ignored-partner", "unlisted-hookscript", "shared-directory", "odd-disk")
"""How clusters are set up, where a check could take that for a fault. They are drawn apart from the states."""
NETWORK = {
    "eno1": {},
    "eno2": {},
    "eno3": {},
    "bond0": {"slaves": ["eno1", "eno2"]},
    "vmbr0": {"address": "10.0.0.1<n>/24", "ports": "bond0"},
    "vmbr9": {},
}


class HealthyCluster:
    """Draws a cluster file. Each state has a method of its name.

    :ivar options: those that a state calls for.
    :ivar started: guests that are off, and that the boot of their node starts unless a backup has them.
    """

    def __init__(self, dice, states):
        self.dice, self.options, self.started = dice, {}, []
        self.names = [f"pve{number}" for number in range(1, dice.choice((3, 3, 4)) + 1)]
        defaults = {"release": 9.2, "upgrade": 9.3, "link_speed": "10Gbit", "memory": "32G", "network": dict(NETWORK)}
        self.file = {
            "seed": dice.randrange(10**6),
            "start": f"2026-11-23 0{dice.randint(1, 5)}:{dice.randrange(60):02}:00",
            "node_defaults": defaults,
            "nodes": {name: {"boot": f"{dice.randint(30, 150)}s"} for name in self.names},
            "storages": {
                "shared": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "4T"},
                "tank": {"type": "zfspool", "pool": "tank", "size": "2T"},
            },
            "guests": {},
            "ha": {"settled": True, "rules": {}},
            "routine": {},
        }
        for kind in ({}, {}, {"type": "ct"}, {"running": False}):
            self.guest(**kind)
        for state in states:
            getattr(self, state.replace("-", "_"))()

    def guest(self, **values):
        vmid = 100 + len(self.file["guests"])
        usual = {"node": self.dice.choice(self.names), "name": f"g{vmid}", "memory": "1G", "disk": "shared:4G"}
        self.file["guests"][vmid] = usual | values
        return vmid

    def replicated(self, node, job, **values):
        return self.guest(node=node, replicate={name: dict(job) for name in self.names if name != node}, **values)

    def backups(self):
        dice = self.dice
        self.file["storages"]["pbs"] = {"type": "pbs", "server": "10.0.0.9", "datastore": "a", "size": "5T"}
        # One run is about to begin, so that the plan often meets it.
        minute = (int(self.file["start"][14:16]) + dice.choice((1, 1, 3, 7))) % 15
        job = {"all": True, "storage": "pbs", "mode": dice.choice(("snapshot", "stop"))}
        self.file["backup_jobs"] = {"nightly": job | {"schedule": f"01..08:{minute:02}/15"}}
        self.file["routine"]["backup"] = f"{dice.randint(120, 540) // len(self.file['guests'])}s"

    def local_disks(self):
        self.file["storages"]["local-lvm"] = {"type": "lvmthin", "vgname": "pve", "thinpool": "data"}
        self.guest(type="ct", disk="local-lvm:1G")
        self.guest(running=False, disk="tank:1G", snapshots={"installed": {}})

    def daily_update(self):
        self.file["routine"]["daily_update"] = "8m"

    def replication(self):
        for _guest in range(2):
            disk = {"storage": "tank", "size": "8G", "used": "2G", "write_rate": "5M"}
            job = {"schedule": self.dice.choice(("*/1", "*/15", "22:30")), "rate": 20}
            self.replicated(self.dice.choice(self.names), job, disk=disk, ha=self.dice.random() < 0.5)

    def replication_queue(self):
        """The first run of a new job takes up to 17 minutes for each target, and the other jobs of its node wait."""
        node = self.dice.choice(self.names)
        disk = {"storage": "tank", "size": "64G", "used": f"{self.dice.randint(1, 10)}G"}
        self.replicated(node, {"last_sync": "never", "rate": 10}, disk=disk)
        self.replicated(node, {"schedule": "*/1"}, disk="tank:1G")

    def ha(self):
        for kind in ({}, {"type": "ct"}):
            self.guest(ha=True, **kind)
        self.file.setdefault("datacenter", {})["ha"] = {"shutdown_policy": self.dice.choice(("migrate", "conditional"))}

    def balancer(self):
        for _guest in range(4):
            self.guest(node=self.dice.choice(self.names[:2]), ha=True, memory="3G")
        crs = {"ha": "static", "ha-auto-rebalance": 1, "ha-rebalance-on-start": 1}
        self.file.setdefault("datacenter", {})["crs"] = crs

    def failback(self):
        home = self.dice.choice(self.names)
        vmid = self.guest(node=home, ha=True)
        self.file["ha"]["rules"]["home"] = {"type": "node-affinity", "resources": [f"vm:{vmid}"], "nodes": [home]}

    def kept_apart(self):
        vms = [f"vm:{self.guest(node=name, ha=True)}" for name in self.names[:3]]
        if len(self.names) == 3:
            self.options["relax_ha_rules"] = True
        self.file["ha"]["rules"]["apart"] = {"type": "resource-affinity", "resources": vms, "affinity": "negative"}

    def slow_pvestatd(self):
        self.file["routine"]["pvestatd"] = f"{self.dice.randint(20, 60)}s"

    def on_demand_storage(self):
        nas = {"type": "nfs", "server": "10.0.0.5", "export": "/a", "content": "backup,iso", "online": False}
        self.file["storages"] |= {"nas": nas, "usb": {"type": "zfspool", "pool": "usb", "size": "1T", "disable": 1}}
        self.file["routine"]["on_demand_pools"] = True

    def vlan_tags(self):
        self.guest(net="vmbr0,tag=20")
        self.guest(net="vmbr0,tag=30,firewall=1", type="ct")

    def sdn(self):
        self.file["zones"] = {"lan": {"type": "vlan", "bridge": "vmbr0"}}
        self.file["vnets"] = {"office": {"zone": "lan", "tag": 40}}
        self.guest(net="office,firewall=1")

    def ovs(self):
        self.file["node_defaults"]["network"]["vmbr1"] = {"type": "OVSBridge", "ports": "eno3"}
        self.guest(net="vmbr1,tag=50,firewall=1")

    def ceph(self):
        self.file["ceph"] = {"checks": {"PG_NOT_DEEP_SCRUBBED": {}}}
        self.file["routine"]["ceph_peering"] = f"{self.dice.randint(5, 20)}s"

    def onboot(self):
        self.guest(onboot=1, startup="order=1,up=120")
        self.started.append(self.guest(onboot=1, startup="order=2,up=120", running=False))

    def host_cpu(self):
        """One model everywhere, and one kernel that names a workaround of its own."""
        self.file["nodes"][self.names[0]]["cpu"] = {"preset": "xeon-gold-6338", "with": ["a_new_workaround"]}
        self.guest(node=self.names[0], cpu="host")

    def ignored_partner(self):
        vms = [f"vm:{self.guest(node=self.names[0], ha=True)}"]
        vms += [f"vm:{self.guest(node=name, ha={'state': 'ignored'})}" for name in self.names[1:]]
        self.file["ha"]["rules"]["paused"] = {"type": "resource-affinity", "resources": vms, "affinity": "negative"}

    def unlisted_hookscript(self):
        self.file["storages"]["scripts"] = {"type": "dir", "path": "/srv/scripts", "content": "iso"}
        script = {"storage": "scripts", "volume": "snippets/hook.sh", "size": "1K"}
        self.file["volumes"] = [script | {"node": name} for name in self.names[1:]]
        self.guest(node=self.names[0], hookscript="scripts:snippets/hook.sh")

    def shared_directory(self):
        self.file["storages"]["moose"] = {"type": "dir", "path": "/mnt/moose", "content": "images", "shared": True}
        self.guest(disk="moose:1G")

    def odd_disk(self):
        """Files have any size."""
        self.file["storages"]["files"] = {"type": "dir", "path": "/srv/files", "content": "images"}
        self.guest(disk="files:1048840K")


class HealthyUpgrade:
    """:param states: instead of random ones. :ivar wrong: sentences."""

    def __init__(self, seed, states=None, with_setups=False):
        self.dice = random.Random(seed)
        self.states = [state for state in STATES if self.dice.random() < 0.5] if states is None else states
        if with_setups:
            dice = random.Random(f"setups {seed}")
            self.states = [*self.states, *(setup for setup in SETUPS if dice.random() < 0.3)]
        drawn = HealthyCluster(self.dice, self.states)
        self.lab = Lab.from_dict(drawn.file)
        if states is None:
            start_everyday_tasks(self.lab, seed)
        self.options, self.job = drawn.options, None
        self.started, self.wrong = drawn.started, []

    def restart(self, cluster, node, kind):
        if node.running:
            self.wrong.append(f"{node.name} was restarted with the guests {sorted(node.running)}")
        shut_down(cluster, node, kind)

    def at_rest(self):
        """Return the state of the cluster between two backups, which start and stop guests."""
        while any(task.type in ("vzdump", "vzmigrate") for task in self.lab.cluster.tasks.running()):
            self.lab.advance(10)
        state = operator_state(self.lab)
        return state | {"running": [vmid for vmid in state["running"] if vmid not in self.started]}

    def run(self):
        lab = self.lab
        before, stock = operator_state(lab), take_stock(lab.cluster)
        lab.advance(self.dice.choice((30, 70, 200, 1000)))
        with scratch(), connected(lab), mock.patch.object(nodes_api, "shut_down", self.restart):
            self.job = Job(lab, **self.options).run()
        if self.job.error:
            self.wrong.append(f"stopped: {self.job.error}")
            return self
        if (after := (self.at_rest(), outdated(lab), list(records(lab)))) != (before, [], []):
            self.wrong.append(f"it began with {before} and ended with {after}")
        self.wrong += losses(stock, take_stock(lab.cluster))
        return self

    def drain(self):
        """Empty a node as ``evacuate_node`` does with ``maintenance``, instead of the upgrade."""
        lab, name = self.lab, self.dice.choice(list(self.lab.cluster.nodes))
        lab.advance(self.dice.choice((30, 70, 200, 1000)))
        with scratch():
            result = run(lab, "drain", node=name, maintenance=True, **self.options)
        if result.get("failed"):
            self.wrong.append(f"stopped: {result['msg']}")
        self.at_rest()
        # Maintenance mode, which the playbook turns on next, moves the guests under HA.
        managed = {int(row["sid"][3:]) for row in lab.get("/cluster/ha/resources")}
        if guests := sorted(lab.cluster.nodes[name].running.keys() - managed):
            self.wrong.append(f"{name} runs the guests {guests}")
        return self


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=100)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--states", nargs="+", choices=STATES + SETUPS, help="instead of random ones")
    parser.add_argument("--drain", action="store_true", help="drain one node instead")
    parser.add_argument("--verbose", action="store_true", help="print the output of each run")
    options = parser.parse_args()
    wrong, states = 0, Counter()
    for seed in range(options.seed, options.seed + options.runs):
        upgrade = HealthyUpgrade(seed, options.states, with_setups=not options.states)
        upgrade = upgrade.drain() if options.drain else upgrade.run()
        if options.verbose and upgrade.job:
            print(f"--- {' '.join(upgrade.states)}\n{upgrade.job.text}")
        for text in upgrade.wrong:
            print(f"seed {seed}: {text}", flush=True)
        wrong += bool(upgrade.wrong)
        states.update(upgrade.states)
    print(f"{options.runs} runs, {wrong} wrong; runs with each state: {dict(states)}")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
