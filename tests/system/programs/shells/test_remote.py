# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves to another cluster: what only root may do, on both sides."""

from pve_lab.control import Control
from tests.helpers.client import Lab
from tests.helpers.two_clusters import MAPS, shipped

VM = {"node": "pve1", "disk": "tank:1G", "memory": "512M"}
CT = VM | {"type": "ct"}
LARGE = {"storage": "tank", "size": "20G", "used": "20G"}


def kill_after_the_first_disk(lab, vmid):
    cluster = lab.cluster
    while not any("on the target" in str(task.lines) for task in cluster.tasks.running() if task.id == str(vmid)):
        yield cluster.engine.sleep(1.0)
    Control(cluster, lab.gateway).handle("POST", "/lab/task", {"vmid": vmid, "action": "kill"})


def test_sources_and_incomplete_copies_are_removed(start):
    guests = {
        101: VM | {"protection": 1},
        102: {"node": "pve1", "running": False, "disks": {"scsi0": "tank:1G", "scsi1": LARGE}},
        103: VM,
        201: CT,
        202: CT | {"protection": 1},
    }
    faults = [
        {"task": "qmigrate", "vmid": 101, "phase": "memory", "effect": "kill"},
        {"task": "qmigrate", "vmid": 103, "phase": "cleanup", "effect": "kill"},
        {"task": "vzmigrate", "vmid": 202, "phase": "switchover", "effect": "kill"},
        {"shell": "pct destroy 201", "effect": {"fail": "no luck"}},
    ]
    lab = Lab.from_dict(shipped({"nodes": ["new1"]}, nodes=["pve1"], guests=guests, faults=faults))
    lab.cluster.engine.spawn(kill_after_the_first_disk(lab, 102))
    start(lab).play("remote_migrate", fails=True, guests="all", target_cluster="new", delete=True, **MAPS)
    assert sorted(lab.cluster.fs.vmlist) == [101, 102, 201, 202]
    assert lab.cluster.remote.fs.vmlist.keys() & guests.keys() == {103, 201}
