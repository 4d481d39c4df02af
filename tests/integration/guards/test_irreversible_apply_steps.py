# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each irreversible step of ``apply`` is held back by its proof, and by the consent that it needs."""

from __future__ import annotations

import pytest

from tests.helpers.drift_case import EVERYTHING
from tests.integration.chaos import drift_world as world
from tests.integration.chaos.judge import running
from tests.integration.checks import old_cloudinit
from tests.integration.drift.apply_case import CONTAINER, COPIED, NEW_ID, VM, ZFS, applied, cluster
from tests.integration.guards.proof import Proof
from tests.integration.own_folder import _own_folder
from tools.irreversible import STEPS

__all__ = ["_own_folder"]
FAST = {"fast": ZFS | {"pool": "nvme/vm"}}
EMPTIED = {"zfs_storage_standard": {"tank": {"state": "absent", "move_to": "fast"}}}
ON_PVE2 = {"pve_placement": [{"guests": [100], "nodes": ["pve2"]}]}
ON_PVE1 = {"pve_placement": [{"guests": [100], "nodes": ["pve1"]}]}
BUSY = VM | {"memory": "4G", "memory_used": "2G", "dirty_rate": "100G", "working_set": "500M"}


def tasks(lab, kind):
    return [task for task in lab.cluster.tasks.of_node("pve1") if task.type == kind]


def has_volume(lab, node, dataset="tank/vm"):
    storage = next(name for name, pool in world.pools(lab).items() if pool == dataset)
    return lab.cluster.storages.find(f"{storage}:vm-100-disk-0", node) is not None


# ---------------------------------------------------------------- without the proof


def a_container_is_moved_to_where_it_cannot_start(proof):
    nodes = {"pve1": {"network": {"vmbr0": {"address": "10.0.0.11/24"}, "vmbr7": {}}}, "pve2": {}, "pve3": {}}
    lab = cluster({100: CONTAINER | {"net": "vmbr7"}}, nodes=nodes)
    applied(lab, ON_PVE2, accept=[] if proof.stays else ["bridge-missing"])
    assert running(lab.cluster) == {100}, "the container has not gone back"
    return bool(lab.get("/nodes/pve2/tasks", {"typefilter": "vzstart", "errors": 1}))


def a_move_within_its_limit_is_cancelled(proof):
    proof.replace("execution.move.follow.MoveFollower.exceeds_max_pause", True)
    lab = cluster({100: BUSY})
    applied(lab, ON_PVE2, max_pause="1h")
    return world.node_of(lab, 100) == "pve1"


def a_container_is_shut_down_for_a_change_that_is_refused(proof):
    proof.answers("checks.disks.check_protected_container", [])
    lab = cluster({200: CONTAINER | {"protection": 1}})
    applied(lab, NEW_ID)
    return bool(tasks(lab, "vzshutdown"))


def the_encrypted_source_of_a_plain_copy_is_deleted(proof):
    proof.answers("checks.disks.check_disk_encryption", [])
    lab = cluster({100: VM}, FAST | {"tank": ZFS | {"encrypted": True}})
    deleted = world.note_deletions(lab)
    applied(lab, EMPTIED)
    return bool(deleted)


def a_storage_that_somebody_has_permissions_on_is_removed(proof):
    proof.answers("checks.effects.STORAGE_GOES.judge", [])
    acl = [{"path": "/storage/tank", "who": "ann@pve", "role": "PVEDatastoreUser"}]
    lab = cluster({}, users={"ann@pve": {}}, acl=acl)
    applied(lab, NEW_ID)
    return "tank" not in world.pools(lab)


def the_replica_of_a_guest_that_is_newer_than_the_file_is_removed(proof):
    proof.answers("execution.drift.replicas.ReplicaSteps.reason_to_keep", "")
    lab = cluster({100: COPIED, 101: COPIED})
    rules = [{"guests": [101], "replicas": ["pve1", "pve2"]}]
    applied(lab, {"pve_exact": True, "pve_guests": "101 vm101", "replication_rules": rules})
    return not has_volume(lab, "pve2")


def a_large_volume_with_the_name_of_a_cloud_init_drive_is_deleted(proof):
    proof.answers("execution.snapshot.old_cloudinit.is_disposable", True)
    proof.answers("execution.move.old_cloudinit.is_disposable", True)
    lab = old_cloudinit.after_failover()
    old = lab.cluster.storages.find(old_cloudinit.VOLUME, "pve1")
    old.size = 2**30
    applied(lab, ON_PVE1)
    return lab.cluster.storages.find(old_cloudinit.VOLUME, "pve1") is not old


WITHOUT_PROOF = {
    "delete-old-cloudinit": a_large_volume_with_the_name_of_a_cloud_init_drive_is_deleted,
    "migrate": a_container_is_moved_to_where_it_cannot_start,
    "cancel": a_move_within_its_limit_is_cancelled,
    "shut-down-for-disk": a_container_is_shut_down_for_a_change_that_is_refused,
    "delete-moved-disk": the_encrypted_source_of_a_plain_copy_is_deleted,
    "remove-storage": a_storage_that_somebody_has_permissions_on_is_removed,
    "remove-replica": the_replica_of_a_guest_that_is_newer_than_the_file_is_removed,
}


@pytest.mark.parametrize("stays", [True, False], ids=["with", "without"])
@pytest.mark.parametrize("step", WITHOUT_PROOF)
def test_only_the_proof_prevents_the_harm(step, stays, monkeypatch, tmp_path):
    assert WITHOUT_PROOF[step](Proof(stays, monkeypatch, tmp_path)) is (not stays)


# ---------------------------------------------------------------- without the consent

NEEDS_CONSENT = [
    ("migrate", "moves", {100: VM}, ON_PVE2, lambda lab: world.node_of(lab, 100) == "pve2"),
    ("migrate", "stops", {100: CONTAINER}, ON_PVE2, lambda lab: world.node_of(lab, 100) == "pve2"),
    ("shut-down-for-disk", "stops", {100: CONTAINER}, EMPTIED, lambda lab: bool(tasks(lab, "vzshutdown"))),
    ("shut-down-for-disk", "stops", {100: VM}, NEW_ID, lambda lab: bool(tasks(lab, "qmshutdown"))),
    ("delete-moved-disk", "moves", {100: VM}, EMPTIED, lambda lab: bool(tasks(lab, "qmmove"))),
    ("delete-moved-disk", "removals", {100: VM}, EMPTIED, lambda lab: bool(tasks(lab, "qmmove"))),
    ("remove-storage", "removals", {}, EMPTIED, lambda lab: "tank" not in world.pools(lab)),
    (
        "remove-replica",
        "removals",
        {100: VM | {"replicate": ["pve2", "pve3"]}},
        {"replication_rules": [{"guests": [100], "replicas": ["pve1", "pve3"], "schedule": "*/5"}]},
        lambda lab: not has_volume(lab, "pve2"),
    ),
]


@pytest.mark.parametrize(
    ("word", "guests", "wanted", "happened"), [pytest.param(*row[1:], id=f"{row[0]}:{row[1]}") for row in NEEDS_CONSENT]
)
def test_the_step_waits_for_its_consent(word, guests, wanted, happened):
    lab = cluster(guests, FAST)
    result, _wrote = applied(lab, wanted, [other for other in EVERYTHING if other != word])
    assert (happened(lab), word in result["msg"]) == (False, True)
    assert applied(lab, wanted)[0]["done"]
    assert happened(lab)


@pytest.mark.parametrize(("limit", "node"), [({}, "pve2"), ({"max_pause": "500ms"}, "pve1")])
def test_a_move_is_only_cancelled_for_a_limit_that_was_set(limit, node):
    lab = cluster({100: BUSY})
    applied(lab, ON_PVE2, **limit)
    assert world.node_of(lab, 100) == node


def test_an_old_cloud_init_volume_only_goes_with_the_consent_to_its_migration():
    lab = old_cloudinit.after_failover()
    old = lab.cluster.storages.find(old_cloudinit.VOLUME, "pve1")
    applied(lab, ON_PVE1, [word for word in EVERYTHING if word != "moves"])
    assert lab.cluster.storages.find(old_cloudinit.VOLUME, "pve1") is old
    applied(lab, ON_PVE1)
    assert world.node_of(lab, 100) == "pve1"


def test_each_step_of_apply_has_both():
    of_apply = {name for name, step in STEPS.items() if "apply" in step.by.split()}
    assert of_apply == WITHOUT_PROOF.keys() == {"cancel", "delete-old-cloudinit", *(row[0] for row in NEEDS_CONSENT)}
