# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A task that would take protection from a guest is refused before its first write, also in check mode."""

import copy

import pytest

from tests.helpers.by_token import sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.failover import runs_after_failure
from tests.helpers.wire import scratch
from tests.integration.predictions.protections import protections

pytestmark = pytest.mark.always
ZFS = {"type": "zfspool", "sparse": True, "size": "100G"}
STORAGES = {
    "tank": ZFS | {"pool": "tank"},
    "safe": ZFS | {"pool": "tank/safe", "encrypted": True, "per_node": {"pve2": {"missing": True}}},
    "old": ZFS | {"pool": "old", "encrypted": True},
    "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data"},
    "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,backup"},
    "dumps": {"type": "dir", "path": "/mnt/dumps", "content": "backup", "is_mountpoint": 1}
    | {"per_node": {"pve2": {"online": False}}},
}
SHARED, REPLICATED = {"disk": "nas:1G"}, {"disk": "tank:1G", "replicate": ["pve2"]}
HA = {"ha": True}
TO_THIN = {"disk": "all", "storage": "thin"}
LOSSES = {
    "own node": (REPLICATED, "replication_job", {"replicas": ["pve1"]}, "last-replica-lost"),
    "to local storage": (SHARED | HA, "move_disk", TO_THIN, "ha-failover-lost"),
    "to ZFS": (SHARED | HA, "move_disk", TO_THIN | {"storage": "tank"}, "ha-failover-lost"),
    "no jobs": (REPLICATED | HA, "replication_job", {"state": "absent"}, "ha-failover-lost"),
    "policy": (
        REPLICATED | HA | {"replicate": ["pve2", "pve3"]},
        "replication_policy",
        {"rules": [{"replicas": ["pve1", "pve3"]}]},
        "ha-failover-lost",
    ),
    "unmounted backups": (SHARED, "migrate", {"target": "pve2"}, "backup-lost"),
    "clear replica": ({"disk": "safe:1G"}, "replication_job", {"target": "pve2"}, "replica-decrypted"),
    "clear after move": (
        REPLICATED | {"disk": "old:1G"},
        "move_disk",
        TO_THIN | {"storage": "safe", "delete": True},
        "replica-decrypted",
    ),
}
NO_LOSSES = {
    "absent": (REPLICATED, "replication_job", {"state": "absent"}),
    "another replica": (REPLICATED | HA, "replication_job", {"replicas": ["pve1", "pve3"]}),
    "not managed": (SHARED, "move_disk", TO_THIN),
    "disabled in HA": (SHARED | {"ha": {"state": "disabled"}, "running": False}, "move_disk", TO_THIN),
    "no failover before": ({"disk": "tank:1G"} | HA, "move_disk", TO_THIN),
    "to shared storage": (REPLICATED | HA, "move_disk", TO_THIN | {"storage": "nas"}),
    "mounted backups": (SHARED, "migrate", {"target": "pve3"}),
    "encrypted replica": ({"disk": "safe:1G"}, "replication_job", {"target": "pve3"}),
}


@pytest.fixture(autouse=True)
def _own_files():
    with scratch():
        yield


def lab_with(guest):
    cluster = {
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": STORAGES,
        "guests": {100: {"node": "pve1", "memory": "1G"} | guest},
        "backup_jobs": {"weekly": {"schedule": "sat 21:00", "storage": "dumps", "vmid": [100]}},
    }
    if len(guest.get("replicate", ())) > 1:
        rule = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1", "pve2"], "strict": True}
        cluster["ha"] = {"rules": {"near": rule}}
    lab = Lab.from_dict(copy.deepcopy(cluster))
    sh(lab, "pve2", "zfs create -p tank/safe")
    lab.advance(60)
    return lab


def for_guest(module, options):
    return options if module == "replication_policy" else options | {"guest": "100"}


@pytest.mark.parametrize("case", LOSSES)
@pytest.mark.plain_cluster("disks")
def test_a_loss_needs_consent(case):
    guest, module, options, finding = LOSSES[case]
    lab, options = lab_with(guest), for_guest(module, options)
    before = protections(lab)
    for check in (True, False):
        refusal = task(lab, module, check=check, **options)
        assert refusal.get("failed") and not refusal["changed"] and f"accept={finding}" in refusal["msg"], refusal
    lab.advance(1000)
    assert protections(lab) == before
    succeeds(lab, module, accept=[finding], **options)
    lab.advance(1000)
    if finding == "ha-failover-lost":
        assert runs_after_failure(lab_with(guest), 100, "pve2") and not runs_after_failure(lab, 100, "pve2")
    else:
        assert before - protections(lab)


@pytest.mark.parametrize("case", NO_LOSSES)
def test_the_nearest_healthy_change_goes_on(case):
    guest, module, options = NO_LOSSES[case]
    assert succeeds(lab_with(guest), module, **for_guest(module, options))["changed"]


def test_a_drain_prefers_the_node_with_backups():
    lab = lab_with(SHARED)
    succeeds(lab, "drain", node="pve1")
    assert lab.cluster.guest(100).node == "pve3"


def test_a_drain_goes_on_without_such_a_node():
    lab = lab_with(SHARED)
    assert "backup-lost" in str(succeeds(lab, "drain", node="pve1", targets=["pve2"])["findings"])
    assert lab.cluster.guest(100).node == "pve2"


def test_two_thick_disks_that_fit_one_after_the_other_are_not_refused_for_certain():
    disks = {key: {"storage": "tank", "size": "100G", "used": "40G"} for key in ("scsi0", "scsi1")}
    tank = {"type": "zfspool", "pool": "tank", "sparse": False, "size": "2T", "per_node": {"pve2": {"size": "250G"}}}
    guests = {100: {"node": "pve1", "running": False, "disks": disks}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": {"tank": tank}, "guests": guests})
    lab.advance(60)
    assert succeeds(lab, "migrate", guest="100", target="pve2", accept=["space"])["moved"]
