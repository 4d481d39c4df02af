# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replication jobs and their replicas: what is reported, and the nearest case that is not."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.replica_loss import ReplicaLoss, check_last_copy
from ansible_collections.pve.mobility.plugins.module_utils.checks.replication import (
    check_drill_guests,
    check_job_health,
    check_replica_complete,
    check_target_replica,
    describe_stale_volumes,
    unreplicable_disk_remedy,
    unreplicable_disks,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.replication_jobs import (
    check_first_copy,
    check_rate_limits,
    check_replica_gaps,
    check_replica_storages,
    check_replication_jobs,
    check_replication_queues,
    missing_origin_finding,
    new_job_obstacles,
    pool_of,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.skipped_disks import skipped_disk_findings
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import ClusterOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.thresholds import Thresholds
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import parse_vm_disk
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.empty_jobs import has_no_volume_to_send
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.replica import (
    Evidence,
    Replica,
    judge_replica,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_space import SpaceNeed

from .fixtures import expect
from .made import (
    CT,
    GIB,
    NOW,
    STORAGES,
    TANK,
    VM,
    cluster,
    configured,
    job,
    move,
    status,
    with_storage,
)
from .made_shutdown import fields

ON_TANK = {"scsi0": "tank:vm-104-disk-0,size=32G"}
ON_CEPH = {"scsi1": "ceph:vm-104-disk-1,size=32G"}
DISK = cluster(VM, ON_TANK).guest_configs[0].disks[0]
LOSS = ReplicaLoss(guest=VM, lost=["pve2", "pve3"], home_online=False)
LAST_COPY = "block replica-last-copy"


@pytest.mark.parametrize(
    ("loss", "summary"),
    [
        (LOSS, LAST_COPY),
        (replace(LOSS, home_gone=True), LAST_COPY),
        (replace(LOSS, home_online=True), ""),
        (replace(LOSS, staying=["pve4"]), ""),
        (replace(LOSS, lost=[]), ""),
    ],
)
def test_the_last_copy_in_reach_is_not_removed(loss, summary):
    expect(check_last_copy(loss), summary)


@pytest.mark.parametrize(
    ("known", "is_empty"),
    [
        (cluster(VM, ON_CEPH), True),
        (cluster(VM, ON_CEPH | {"scsi2": "/dev/sdb,replicate=0"}), True),
        (cluster(VM, ON_CEPH | ON_TANK), False),
        (cluster(VM, ON_CEPH | {"scsi2": "gone:vm-104-disk-2"}), False),
        (cluster(VM, {}), False),
        (cluster(guest_configs=()), False),
    ],
)
def test_a_job_is_only_empty_if_each_volume_is_known_to_be_shared(known, is_empty):
    assert has_no_volume_to_send(known, 104) is is_empty


REMOVED = job("pve3", removing="full")


@pytest.mark.parametrize(
    ("facts", "summary"),
    [
        (move(VM, ON_CEPH, state={"replication_jobs": (job("pve3"),)}), "block replica-missing"),
        (move(VM, ON_CEPH, state={"replication_jobs": (REMOVED,)}), "block replica-missing"),
        (move(VM, ON_TANK, state={"replication_jobs": (job("pve10"), job("pve9"))}), "block replica-missing"),
    ],
)
def test_a_live_move_needs_a_replica_on_its_target(facts, summary):
    expect(check_target_replica(facts), summary)


@pytest.mark.parametrize(("mode", "summary"), [(Mode.RESTART, "block replica-impossible"), (Mode.ONLINE, "")])
def test_the_pending_removal_of_a_skipped_disk_only_breaks_the_job_after_a_shutdown(mode, summary):
    lines = ON_TANK | {"scsi1": "local:104/vm-104-disk-1.raw,replicate=0"}
    state = fields(VM, lines, pending={"scsi1": None}, state={"replication_jobs": (job(),)})
    expect(check_target_replica(move(state=state, mode=mode)), summary)


@pytest.mark.parametrize(
    ("key", "line", "known", "remedy"),
    [
        ("scsi1", "local:104/a.raw", None, "move it to ZFS or shared storage, or set replicate=0 for scsi1"),
        (
            "scsi1",
            "local:104/a.raw",
            {"pending_keys": ("scsi1",)},
            "move it to ZFS or shared storage, or set replicate=0 for scsi1",
        ),
        ("unused0", "local:104/a.raw", None, "remove unused0 if it is no longer needed"),
    ],
)
def test_how_to_keep_a_disk_from_breaking_its_job(key, line, known, remedy):
    state = cluster(guest_configs=()) if known is None else cluster(**configured(VM, {key: line}, **known))
    assert unreplicable_disk_remedy(state, 104, parse_vm_disk(key, line)) == remedy
    assert list(unreplicable_disks(state, None)) == []


def replica(age=300, **more):
    return Replica(job=job(**more), evidence=Evidence.DATASETS, synced_at=NOW - age if age else 0)


@pytest.mark.parametrize(
    ("found", "now", "summary"),
    [
        (replica(1804), NOW, ""),
        (replica(1805), NOW, "warn replica-stale"),
        (replica(9000), 0, ""),
        (replica(0), NOW, ""),
        (replica(9000, disabled=True), NOW, "warn replica-disabled"),
        (replica(9000, last_sync=0), NOW, "warn replica-never"),
    ],
)
def test_a_replica_is_stale_after_two_intervals_and_one_run(found, now, summary):
    expect(check_job_health(VM, found, now, Thresholds()), summary)


FAILURE = judge_replica(cluster(VM, ON_TANK), job(fail_count=1, error="out of space")).failure


def test_a_failure_that_is_foreseen_has_its_cure_also_for_the_missing_disk():
    found = replace(replica(), missing=(DISK,), failure=FAILURE)
    findings = [*check_job_health(VM, found, NOW, Thresholds()), *check_replica_complete(VM, found)]
    expect(findings, "warn replica-failing, warn replica-incomplete")
    assert [item.remedy for item in findings] == [FAILURE.cure] * 2
    assert list(check_replica_complete(VM, replace(found, job=job(last_sync=0)))) == []


@pytest.mark.parametrize(
    ("evidence", "field", "verb"), [(Evidence.DATASETS, "stale", "would"), (Evidence.LOG, "logged_stale", "may")]
)
def test_volumes_that_a_run_deletes_are_only_certain_from_datasets(evidence, field, verb):
    found = replace(replica(), evidence=evidence, **{field: ("tank:a",)})
    assert (
        describe_stale_volumes(VM, found)
        == f"the next run of 104-2 {verb} delete tank:a on pve2, which 104 billing-db does not have"
    )


def test_another_guest_on_the_target_is_no_drill():
    assert list(check_drill_guests(VM, job(), [CT])) == []


CLONE = {"scsi1": "tank:base-9-disk-0/vm-104-disk-1"}


@pytest.mark.parametrize(
    ("known", "summary"),
    [
        (cluster(VM, {"scsi0": "ceph:base-9-disk-0/vm-104-disk-0"} | CLONE), "warn replica-clone"),
        (cluster(VM, {"scsi1": CLONE["scsi1"] + ",replicate=0"}), ""),
        (cluster(VM, ON_TANK), ""),
        (cluster(guest_configs=()), ""),
    ],
)
def test_only_a_replicated_clone_needs_its_template_on_the_target(known, summary):
    expect(check_replica_gaps(known, VM, job(last_sync=0), ()), summary)


def test_a_base_that_is_known_to_be_missing_blocks():
    expect([missing_origin_finding(VM, parse_vm_disk("scsi1", CLONE["scsi1"]), 9, "pve2")], "block replica-clone")


def test_storages_of_one_pool_share_its_space():
    assert [pool_of(item, "pve2") for item in (replace(TANK, id="fast"), Storage("bare", "zfspool"))] == [
        ("pve2", "tank"),
        ("pve2", "bare"),
    ]


THICK = replace(TANK, sparse=False)


def pools(source=500, target=500, lines=ON_TANK | ON_CEPH, jobs=(), **there):
    """A thick disk of 32 GiB with 20 GiB of data, and the GiB that are free at both ends."""
    rows = (
        status("tank", "pve1", source * GIB),
        replace(status("tank", "pve2", target * GIB), **there),
        status("ceph", "pve2", 0),
    )
    known = configured(VM, lines, used={"scsi0": 20 * GIB})
    return cluster(**with_storage(THICK) | known | {"storage_status": rows, "replication_jobs": jobs})


RAN = (job("pve3"), job("pve4", last_sync=0))


@pytest.mark.parametrize(
    ("known", "taken", "summary"),
    [
        (pools(), 0, ""),
        (pools(source=10), 0, "block space-source"),
        (pools(source=60), 0, "warn space-source"),
        (pools(source=60, jobs=RAN), 0, ""),
        (pools(target=200), 190, "warn replica-space, warn space-headroom"),
        (pools(target=0, active=False, health="DEGRADED"), 0, ""),
        (pools(health="DEGRADED"), 0, "warn target-pool-health"),
    ],
)
def test_the_first_copy_needs_space_at_both_ends(known, taken, summary):
    before = {("pve2", "tank"): SpaceNeed(*[taken * GIB] * 4)} if taken else {}
    expect(check_first_copy(known, VM, "pve2", before), summary)


SKIPPED = {"scsi0": ON_TANK["scsi0"] + ",replicate=0", "boot": "order=scsi0"}
UNSUPPORTED = "warn replica-unsupported"


@pytest.mark.parametrize(
    ("known", "summary"),
    [
        (cluster(VM, SKIPPED | {"scsi1": "tank:vm-104-disk-1"}), ""),
        (cluster(VM, SKIPPED | {"efidisk0": "tank:vm-104-disk-1", "unused0": "tank:vm-104-disk-2"}), UNSUPPORTED),
        (
            cluster(**configured(VM, ON_TANK | {"scsi1": "/dev/sdb"}, absent=(DISK.volid,))),
            f"{UNSUPPORTED}, {UNSUPPORTED}",
        ),
    ],
)
def test_what_keeps_a_new_job_from_working(known, summary):
    expect(new_job_obstacles(known, VM, ["pve2"]), summary)


@pytest.mark.parametrize("lines", [SKIPPED, {"scsi0": "local:104/vm-104-disk-0.raw"}])
def test_a_storage_that_a_job_does_not_send_to_may_be_missing(lines):
    only_here = with_storage(*(replace(item, nodes=("pve1",)) for item in STORAGES))
    expect(check_replica_storages(cluster(VM, lines, **only_here), VM, "pve2", {}), "")


@pytest.mark.parametrize(
    ("lines", "summary"),
    [
        (SKIPPED, "warn replica-skipped"),
        (ON_TANK | {"scsi1": "tank:vm-104-disk-1,replicate=0"}, "info replica-skipped"),
        (ON_TANK | {"scsi1": "tank:vm-7-disk-1"}, "warn replica-skipped"),
        (ON_TANK | {"scsi1": "local:104/vm-104-disk-1.raw"}, ""),
    ],
)
def test_a_disk_that_replication_leaves_out(lines, summary):
    expect(skipped_disk_findings(cluster(VM, lines), VM), summary)


SLOW = job(duration=1000.0)


@pytest.mark.parametrize(
    ("check", "jobs", "summary"),
    [
        (check_replication_queues, (SLOW, job("pve3")), "warn replica-queue"),
        (check_replication_queues, (SLOW,), ""),
        (check_replication_queues, (SLOW, job("pve3", seen=False)), ""),
        (check_replication_queues, (SLOW, job("pve3", disabled=True)), ""),
        (check_replication_jobs, (replace(SLOW, disabled=True),), "warn replica-disabled"),
        (check_rate_limits, (replace(REMOVED, rate=None),), ""),
    ],
)
def test_jobs_that_do_not_run_take_no_time_and_need_no_limit(check, jobs, summary):
    expect(check(Scope(cluster(VM, ON_TANK, replication_jobs=jobs, options=ClusterOptions()))), summary)
