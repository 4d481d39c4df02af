# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A replica that somebody adds during an upgrade stays, and the earlier one is put back beside it."""

import pytest

from tests.helpers.client import Lab
from tests.helpers.ha_rules import places
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

pytestmark = [pytest.mark.main_path, pytest.mark.plain_cluster("disks")]

ORDER = ["pve3", "pve1", "pve4", "pve2"]
WAY_HOME = {"method": "POST", "path": "/pve2/lxc/100/migrate$"}


def cluster():
    """The container goes to its replica on pve2. When that node is due, the way home fails, and it goes to pve3."""
    guests = {100: {"node": "pve1", "type": "ct", "disk": "tank:1G", "replicate": ["pve2"]}}
    storages = {"tank": {"type": "zfspool", "pool": "tank", "content": "rootdir", "sparse": True}}
    nodes = {"pve1": {}, "pve2": {}, "pve3": {"memory": "128G"}, "pve4": {}}
    defaults = {"boot": "10s", "release": 9.3, "version": "9.3.1", "memory": "16G"}
    lab = Lab.from_dict({"nodes": nodes, "node_defaults": defaults, "storages": storages, "guests": guests})
    lab.advance(120)
    lab.cluster.faults.add({"match": WAY_HOME, "effect": {"status": 500, "reason": "no luck"}, "count": 1})
    return lab


def targets(lab):
    return sorted(job["target"] for job in lab.get("/cluster/replication"))


@pytest.mark.parametrize(
    ("round_of", "added"),
    [
        pytest.param("pve1", "pve3", id="when-it-has-just-left"),
        pytest.param("pve4", "pve3", id="on-the-node-of-its-detour"),
        pytest.param("pve2", "pve4", id="during-its-detour"),
    ],
)
def test_the_guest_ends_with_both_replicas(round_of, added):
    lab = cluster()

    def add_replica(step, node):
        if (step, node) == ("start_installation", round_of):
            lab.post("/cluster/replication", {"id": "100-7", "type": "local", "target": added})
            lab.advance(120)

    with scratch(), connected(lab):
        Job(lab, before_step=add_replica, order=ORDER, homing="end", restart_only=True).succeed()
    assert lab.get("/nodes/pve3/tasks", {"vmid": 100, "typefilter": "vzmigrate"})
    assert places(lab) == {100: "pve1"}
    assert targets(lab) == ["pve2", added]
    assert all(lab.cluster.storages.find("tank:subvol-100-disk-0", node) for node in targets(lab))
