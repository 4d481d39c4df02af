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


def was_on(lab, node):
    return any(task.type == "vzmigrate" for task in lab.cluster.tasks.of_node(node))


@pytest.mark.parametrize(
    ("is_due", "added"),
    [
        pytest.param(lambda lab, step: step == ("start_installation", "pve1"), "pve3", id="just-left"),
        pytest.param(lambda lab, step: step == ("start_installation", "pve4"), "pve3", id="ahead-of-its-detour"),
        pytest.param(lambda lab, step: step == ("start_installation", "pve2"), "pve4", id="during-its-detour"),
        pytest.param(lambda lab, step: was_on(lab, "pve3") and places(lab) == {100: "pve1"}, "pve4", id="just-home"),
    ],
)
def test_the_guest_ends_with_both_replicas(is_due, added):
    lab, steps, pending = cluster(), [None], [added]

    def add_replica():
        if pending and is_due(lab, steps[-1]):
            lab.post("/cluster/replication", {"id": "100-7", "type": "local", "target": pending.pop()})
            lab.advance(120)

    with scratch(), connected(lab, add_replica):
        Job(lab, before_step=lambda *step: steps.append(step), order=ORDER, homing="end", restart_only=True).succeed()
    assert was_on(lab, "pve3") and places(lab) == {100: "pve1"}
    assert targets(lab) == ["pve2", added]
    assert all(lab.cluster.storages.find("tank:subvol-100-disk-0", node) for node in targets(lab))
