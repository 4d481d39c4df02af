# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a plan of replication jobs changes, keeps and warns of, and what a repair of a replica does."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.replication.replica_evidence import ReplicaEvidence
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.replica import Evidence, Replica
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset, DatasetSnapshot
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.repair import (
    NodeProof,
    OldVolume,
    RepairPlanner,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.replica_set import (
    Settings,
    diff_of_jobs,
    effective_jobs,
    job_plan_warnings,
    plan_guest_jobs,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.risks import ReplicaChange, ha_warnings
from tests.unit.checks.made import GIB, NOW, job
from tests.unit.placement.small import names, prefers, vm, world

STATE = world(vm(104), replicas={104: 2})
HELD_JOB = job(disabled=True, comment="[held by the recovery of pve2]")
VOLUME, DATASET = "tank:vm-104-disk-0", "tank/data/vm-104-disk-0"


def plan(replicas, *jobs, settings=(), state=STATE, guest=None, **more):
    nodes = {node.name: node for node in state.nodes}
    return replace(plan_guest_jobs(guest or vm(104), names(replicas), jobs, Settings(**dict(settings)), nodes), **more)


def copy(item, **more):
    return {item.id: Replica(job=item, evidence=Evidence.JOB, synced_at=item.last_sync, **more)}


@pytest.mark.parametrize(
    "settings, after", [({}, "*/15, 50 MB/s, no freeze"), ({"skip_freeze": False}, "*/15, 50 MB/s")]
)
def test_a_new_job_skips_the_freeze_if_any_other_does(settings, after):
    found = plan(124, job(), job("pve3", skip_freeze=True, last_sync=0), settings=settings)
    assert diff_of_jobs([found])["after"] == {"104 to pve4": after}


@pytest.mark.parametrize(
    "item, stays",
    [(HELD_JOB, True), (replace(HELD_JOB, removing="full"), False), (replace(HELD_JOB, disabled=False), False)],
)
def test_a_job_that_a_recovery_holds_is_neither_changed_nor_removed(item, stays):
    assert plan("", item).after == ({item.id: item} if stays else {})


def test_warnings_of_several_guests():
    state = world(node={3: {"status": "offline"}})
    plans = [
        plan(123, HELD_JOB, state=state, losses=("first",)),
        plan(13, state=state, guest=vm(105), losses=("second",)),
    ]
    assert job_plan_warnings(plans) == [
        (
            "The recovery of pve2 keeps replication disabled (104-2). End it: ansible-playbook"
            " pve.mobility.recover_node -e node=pve2 -e state=returned"
        ),
        ("pve3 is offline: its storages could not be checked, and the first copy of 2 guests is made when it is back."),
        "first",
        "second",
    ]


@pytest.mark.parametrize("seen, first", [(True, ["pve2"]), (False, [])])
def test_a_job_of_unknown_state_may_have_its_copy_already(seen, first):
    assert plan(12, job(disabled=True, last_sync=0, seen=seen)).first_copies == first


@pytest.mark.parametrize("removing, again", [("full", True), ("local", False)])
def test_a_removal_is_only_marked_again_if_it_would_delete_a_copy_that_is_to_stay(removing, again):
    assert len(plan("", job(removing=removing), wanted_cleanup="keep").removed) == again


@pytest.mark.parametrize("last_sync, waits", [(5, True), (0, False)])
def test_any_old_copy_waits_for_the_new_one(last_sync, waits):
    assert plan(14, job(last_sync=0), job("pve3", last_sync=last_sync)).wait_before_removal is waits


STALE = {"stale": ("tank:vm-104-disk-9",)}


@pytest.mark.parametrize(
    "item, copies, repairs, refusals, warnings",
    [
        (job(), {}, 0, 0, 0),
        (job(), copy(job(), **STALE), 0, 0, 1),
        (job(), copy(job(), blocking=(VOLUME,), **STALE), 1, 1, 0),
        (job(disabled=True), copy(job(), **STALE), 0, 0, 0),
    ],
)
def test_a_run_is_refused_if_it_would_delete_what_may_be_the_last_of_a_disk(item, copies, repairs, refusals, warnings):
    found = plan(123, item, settings={"enabled": None}, copies=copies)
    counts = map(len, (found.to_repair, found.stale_volumes(run_now=True), found.stale_volume_warnings(run_now=True)))
    assert (list(counts), found.old_volumes()) == ([repairs, refusals, warnings], [])


@pytest.mark.parametrize("source, target", [("pve1", "pve1"), ("", "pve2"), ("pve2", "pve2")])
def test_a_job_to_the_own_node_is_reversed_if_its_source_is_known(source, target):
    assert [item.target for item in effective_jobs([job(source=source)], "pve2")] == [target]


MANAGED = world(vm(104), replicas={104: 2}, rules=[prefers(12, 104, strict=True)])
UNREAD = "Without the replica on pve2, HA may not be able to recover 104: its disks or HA rules could not be read."


@pytest.mark.parametrize(
    "state, before, warnings",
    [
        (
            MANAGED,
            [job()],
            [
                (
                    "Without the replica on pve2, 104 is managed by HA, but scsi0 is on local storage of pve1"
                    " without a replica (ha-local-disk); move the volumes to shared storage, replicate the guest, or"
                    " remove it from HA."
                )
            ],
        ),
        (MANAGED, [], []),
        (MANAGED, [job(removing="full")], []),
        (replace(MANAGED, guest_configs=()), [job()], [UNREAD]),
        (replace(MANAGED, parts=("ha",)), [job()], [UNREAD]),
        (replace(MANAGED, parts=("storages",)), [job()], [UNREAD]),
    ],
)
def test_only_new_risks_to_ha_are_warned_of_and_each_guest_once(state, before, warnings):
    change = ReplicaChange.of(state.guest(104), before, [])
    assert [text for _vmid, text in ha_warnings(state, [change, change])] == warnings


def test_a_volume_that_is_set_aside_loses_its_reservation():
    assert OldVolume(Dataset("a", reservation=1), "b").commands == [
        ("zfs", "rename", "a", "b"),
        ("zfs", "set", "refreservation=none", "b"),
    ]


def test_without_a_shell_the_sizes_of_missing_disks_add_up_and_an_old_error_blocks_nothing():
    lines = {f"scsi{number}": f"tank:vm-104-disk-{number},size={2**number}G" for number in range(3)}
    state = world(vm(104), replicas={104: 2}, configs={104: lines})
    replica = Replica(
        job=job(), evidence=Evidence.JOB, synced_at=5, missing=state.config(104).disks[1:2], blocking=(VOLUME,)
    )
    repair = RepairPlanner(state, {}, (), NOW).plan(vm(104), replica)
    assert (repair.send, repair.bytes, repair.refusal) == (("tank:vm-104-disk-1", VOLUME), 3 * GIB, "")
    assert RepairPlanner(state, {}, (), NOW, just_failed=True).plan(vm(104, template=True), replica).refusal == (
        "that needs pve1 and pve2 in the inventory, with SSH as root, because replicas of linked clones"
        " may depend on its volumes"
    )


@pytest.mark.parametrize("held, discard, deleted", [(False, [104], True), (True, [104], False), (False, [], False)])
def test_an_old_volume_is_only_deleted_on_request_and_without_holds(held, discard, deleted):
    old = Dataset(DATASET, (DatasetSnapshot("a", 1), DatasetSnapshot("b", 2, held=held)))
    pool = {name: Dataset(name, available=GIB) for name in ("tank", "tank/data")}
    state = replace(
        STATE,
        replica_evidence=ReplicaEvidence(datasets={"pve1": {DATASET: Dataset(DATASET)}, "pve2": pool | {DATASET: old}}),
    )
    planner = RepairPlanner(state, dict.fromkeys(names(12), NodeProof()), discard, NOW)
    repair = planner.plan(vm(104), Replica(job=job(), evidence=Evidence.JOB, synced_at=5, blocking=(VOLUME,)))
    assert (repair.refusal, repair.old) == ("", (OldVolume(old, None if deleted else old.kept_name(NOW)),))
