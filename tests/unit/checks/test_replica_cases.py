# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replication jobs and replicas, in rarer situations."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.afterwards import check_state_after_disk_moves
from ansible_collections.pve.mobility.plugins.module_utils.checks.backup import replicated_without_backup
from ansible_collections.pve.mobility.plugins.module_utils.checks.encryption import (
    check_move_encrypted_send,
    check_move_encryption,
    check_target_keys,
    has_encrypted_disks,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.ha_recovery import check_ha_recovery
from ansible_collections.pve.mobility.plugins.module_utils.checks.protection import (
    check_lost_protection,
    check_protection_for_move,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.replication import (
    check_target_replica,
    unreplicable_disk_remedy,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.replication_jobs import (
    check_old_volumes,
    check_rate_limits,
    check_replica_gaps,
    check_replication_jobs,
    check_replication_queues,
    new_job_obstacles,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.zfs import check_zfs
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import ClusterOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.backup import BackupJob
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaResource, HaRule
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.disk_move import DiskMove, StoragePlace
from ansible_collections.pve.mobility.plugins.module_utils.model.records.offsite import OffsitePlace
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import WorkSummary
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.replica_evidence import ReplicaEvidence
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage, StorageStatus
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.replica import judge_replica
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset, DatasetSnapshot
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_facts import ZfsFacts

from .fixtures import expect
from .made import (
    CEPH,
    CT,
    CT_DISK,
    DISKS,
    GIB,
    NFS,
    NODES,
    TANK,
    VM,
    VM_DISK,
    cluster,
    configured,
    down,
    in_snapshot,
    job,
    managed,
    move,
    status,
    stopped,
    unread,
    with_storage,
)

VOLID = "tank:vm-104-disk-0"
ON_TANK = {"scsi0": f"{VOLID},size=32G"}
THIN = Storage("thin", "lvmthin", DISKS, where="pve/data")
ON_THIN = "thin:vm-104-disk-1"
GOING = job("pve3", removing="full")


def state(lines=ON_TANK, *jobs, **more):
    return cluster(config=lines, replication_jobs=jobs, **with_storage(THIN) | more)


def migration(*jobs, guest=VM, lines=ON_TANK, **more):
    return move(guest, lines, state={"replication_jobs": jobs, **with_storage(THIN), **more})


def listed(*names):
    return {"replica_evidence": ReplicaEvidence(volumes={("pve2", "tank"): frozenset(names)})}


def drill(vmid):
    return Guest(vmid, "qemu", "pve2", "drill-104")


@pytest.mark.parametrize(
    ("facts", "summary"),
    [
        (migration(job(), guests=(VM, drill(7), drill(9000104))), "warn replica-drill"),
        (
            migration(job(disabled=True), GOING, **listed("vm-104-disk-0", "vm-104-disk-3")),
            "warn replica-disabled, warn replica-stale-volume",
        ),
        (migration(GOING), "block replica-missing"),
        (migration(GOING, **managed()), "block replica-missing"),
        (migration(GOING, guest=stopped(VM)), "warn replica-full-copy"),
        (replace(migration(job("pve3")), as_partner=True), "block replica-missing"),
        (
            replace(migration(job("pve3"), lines=VM_DISK | {"ide2": "local:iso/a.iso,media=cdrom"}), as_partner=True),
            "block replica-missing",
        ),
        (migration(job("pve3"), guest=stopped(VM), lines=VM_DISK), ""),
        (migration(job("pve3"), guest=stopped(VM), lines=VM_DISK | {"scsi1": "/dev/sdb"}), "warn replica-full-copy"),
        (migration(job(), work=(WorkSummary("drain"), WorkSummary("apply", paused=(104,)))), "block replica-held"),
        (migration(job(schedule="never", last_sync=1)), ""),
        (migration(job(guest=200, removing="full"), guest=CT, lines=CT_DISK), "warn replica-removal"),
    ],
)
def test_the_replica_on_the_target_of_a_migration(facts, summary):
    expect(check_target_replica(facts), summary)


@pytest.mark.parametrize(
    ("lines", "read", "remedy"),
    [
        (
            {"scsi1": ON_THIN},
            in_snapshot("scsi1", ON_THIN),
            "delete snapshot old, then move it to ZFS or shared storage, or set replicate=0 for scsi1",
        ),
        (
            {"scsi1": f"{ON_THIN},replicate=0"},
            in_snapshot("scsi1", ON_THIN),
            "delete snapshot old, in which it is still to be replicated",
        ),
        ({}, in_snapshot("scsi1", ON_THIN), "delete snapshot old, in which it is still to be replicated"),
        ({"unused0": ON_THIN}, {}, "remove unused0 if it is no longer needed"),
        (
            {"unused0": ON_THIN},
            {"pending_keys": ("unused0",)},
            "revert the pending change of unused0, which makes it an unused disk",
        ),
    ],
)
def test_how_to_keep_a_disk_from_failing_its_job(lines, read, remedy):
    known = state(**configured(VM, lines, **read))
    assert unreplicable_disk_remedy(known, 104, known.config(104).all_disks[0]) == remedy


UNSUPPORTED = "warn replica-unsupported"
FIRMWARE = {"efidisk0": "tank:vm-104-disk-1"}


@pytest.mark.parametrize(
    ("known", "summary"),
    [
        (state(), ""),
        (state(guest_configs=()), UNSUPPORTED),
        (state(**configured(VM, ON_TANK | FIRMWARE, absent=(VOLID,))), UNSUPPORTED),
        (
            state(VM_DISK | {"ide2": "local:iso/a.iso,media=cdrom", "scsi1": "/dev/sdb,replicate=0,shared=1"}),
            UNSUPPORTED,
        ),
        (state({}), UNSUPPORTED),
        (state(VM_DISK | {"scsi1": "gone:vm-104-disk-1"}), ""),
        (state(VM_DISK | {"scsi1": f"{VOLID},replicate=0"}), UNSUPPORTED),
        (state({"scsi0": f"{VOLID},replicate=0"}), UNSUPPORTED),
        (state({"scsi0": "tank:vm-7-disk-0"} | FIRMWARE), UNSUPPORTED),
        (state({"scsi0": "thin:vm-104-disk-0,replicate=0"} | FIRMWARE), UNSUPPORTED),
        (state(**with_storage(replace(TANK, disabled=True))), "warn replica-storage"),
        (state(**with_storage(replace(TANK, nodes=("pve1",)), replace(TANK, id="zfs2"))), "warn replica-storage"),
        (state(storage_status=(StorageStatus("tank", "pve2"),), **down("pve2")), ""),
        (state(storage_status=(StorageStatus("tank", "pve2"),), nodes=NODES[:1]), ""),
    ],
)
def test_what_keeps_a_new_job_from_working(known, summary):
    expect(new_job_obstacles(known, VM, ["pve2"]), summary)


FUSE = {"guest_configs": (parse_guest_config(104, "lxc", "pve1", {"features": "fuse=1"}),)}
CLONE = {"scsi0": "tank:base-900-disk-0/vm-104-disk-0"}
NEW = job(last_sync=0)


@pytest.mark.parametrize(
    ("known", "own", "others", "summary"),
    [
        (state(**FUSE), job(), [], "warn replica-fuse"),
        (state(**FUSE), job(skip_freeze=True), [], ""),
        (state(**FUSE), job(disabled=True), [], ""),
        (state(CLONE), NEW, [job("pve3", guest=900), NEW], "warn replica-clone"),
        (state(CLONE), NEW, [NEW, job(guest=900)], ""),
        (state(CLONE), job(), [], ""),
        (state({"scsi0": "tank:base-900-disk-0/vm-7-disk-0"}), NEW, [], ""),
    ],
)
def test_what_a_valid_job_cannot_do(known, own, others, summary):
    expect(check_replica_gaps(known, VM, own, others), summary)


HOME = HaRule("home", "node-affinity", (VM.sid,), nodes={"pve1": 0}, strict=True)
LOCAL_DISK = "warn ha-local-disk"
LEFT = Dataset(
    "tank/data/vm-104-disk-0",
    (DatasetSnapshot("__replicate_104-7_5__", 1, used=GIB), DatasetSnapshot("__replicate_104-8_6__", 2, used=GIB)),
)
SHELL = {"replica_evidence": ReplicaEvidence(datasets={"pve1": {LEFT.name: LEFT}})}


@pytest.mark.parametrize(
    ("check", "known", "summary"),
    [
        (check_replication_jobs, state(ON_TANK, job(schedule="never")), ""),
        (check_replication_queues, state(ON_TANK, job(schedule="never")), ""),
        (
            check_replication_jobs,
            state(ON_TANK, job(), **managed(VM, HOME, ha_resources=(HaResource(VM.sid, "ignored"),))),
            "",
        ),
        (check_replication_jobs, state(ON_TANK, GOING, **down("pve3")), "warn replica-failing"),
        (
            check_replication_jobs,
            state(ON_TANK, job(disabled=True), work=(WorkSummary("apply", paused=(104,)),)),
            "warn replica-held",
        ),
        (
            check_rate_limits,
            state(ON_TANK, job(rate=None), job("pve3", rate=None, guest=7), options=ClusterOptions()),
            "warn replica-no-rate",
        ),
        (replicated_without_backup, state(ON_TANK, job(), backup_jobs=(BackupJob(), BackupJob(everything=True))), ""),
        (check_ha_recovery, state(**managed(), **unread("replication")), ""),
        (check_ha_recovery, state(ON_TANK, GOING, **managed()), LOCAL_DISK),
        (check_ha_recovery, state(ON_TANK | {"scsi1": ON_THIN}, **managed()), LOCAL_DISK),
        (
            check_ha_recovery,
            state(
                VM_DISK | {"scsi1": "gone:a"}, **managed(), storages=(replace(CEPH, nodes=("pve1",), disabled=True),)
            ),
            "",
        ),
        (check_zfs, state(**SHELL), "warn zfs-removed-job"),
        (check_zfs, state(**SHELL, **unread("replication")), ""),
        (check_zfs, state(ON_TANK, job(), job("pve3", last_sync=0), **SHELL), ""),
        (check_lost_protection, state(offsite=(OffsitePlace(104, "pve1", "daily", True),)), "warn offsite-lost"),
        (check_lost_protection, state(offsite=(OffsitePlace(104, "pve2", "daily", True),)), "warn offsite-lost"),
    ],
)
def test_what_the_audit_says_of_copies(check, known, summary):
    expect(check(Scope(known, zfs={"pve1": ZfsFacts({"tank": "ONLINE"})})), summary)


@pytest.mark.parametrize(
    ("guest", "jobs", "stays"),
    [(VM, (), False), (VM, (job("pve3"), job()), False), (stopped(VM), (), False), (VM, (), True)],
)
def test_offsite_copies_only_continue_if_their_snapshots_travel(guest, jobs, stays):
    facts = migration(*jobs, guest=guest, offsite=(OffsitePlace(104, "pve1", "daily"),))
    expect(check_protection_for_move(replace(facts, must_stay=stays)), f"{'block' if stays else 'warn'} offsite-lost")


def encrypted(**nodes):
    return {"encrypted": lambda node, _dataset, _volid: nodes.get(node)}


def old(*nodes):
    return {"node_facts": tuple(NodeFacts(node, packages={"libpve-storage-perl": "9.0.1"}) for node in nodes)}


BOTH = encrypted(pve1=True, pve2=True)
LOCKED = {"locked_by": lambda _node, _dataset: "tank"}
ONLY_REPLICA = {"encrypted": lambda node, _dataset, volid: node == "pve1" or volid is not None}
OFF = stopped(VM)


@pytest.mark.parametrize(
    ("check", "facts", "summary"),
    [
        (check_move_encryption, migration(**encrypted(pve1=True), **down("pve2")), ""),
        (check_move_encryption, migration(job(), **ONLY_REPLICA), ""),
        (check_move_encryption, migration(**ONLY_REPLICA), "block disk-decrypted"),
        (check_move_encryption, replace(migration(), storage_map={"tank": "thin"}), "warn disk-encryption-unknown"),
        (check_target_keys, migration(**BOTH, **LOCKED), "block key-not-loaded"),
        (check_target_keys, migration(**BOTH, **LOCKED, **down("pve2")), ""),
        (check_move_encrypted_send, migration(job("pve3"), guest=OFF, **BOTH, **old("pve1")), ""),
        (
            check_move_encrypted_send,
            migration(job("pve3", source="pve2"), guest=OFF, **BOTH, **old("pve1", "pve2")),
            "block encryption-unsupported",
        ),
        (check_move_encrypted_send, migration(guest=OFF, **BOTH, **old("pve2")), "block encryption-unsupported"),
        (check_move_encrypted_send, migration(guest=OFF, **encrypted(pve1=True, pve2=False), **old("pve2")), ""),
    ],
)
def test_the_encryption_of_a_copy(check, facts, summary):
    expect(check(facts), summary)


def test_a_node_that_is_offline_is_not_asked_for_encryption():
    assert [has_encrypted_disks(state(**BOTH, **down(node)), VM) for node in ("pve1", "pve2")] == [False, True]


def disk_move(storage, known, **more):
    place = StoragePlace(
        storage.id, storage.type, DISKS, storage.shared, pool=storage.where if storage.type == "zfspool" else None
    )
    guest = replace(VM, hastate="started" if known.ha else None)
    return DiskMove(guest, known.config(104).disks[0], place, "raw", state=known, jobs=known.replication_jobs, **more)


FAST = replace(TANK, id="fast", where="tank/fast")
TIGHT = with_storage(FAST) | {"storage_status": (status("fast", "pve2", GIB),)}
SOURCE = StoragePlace("tank", "zfspool", pool="tank/data")


@pytest.mark.parametrize(
    ("facts", "summary"),
    [
        (disk_move(THIN, state(ON_TANK, job(), GOING), delete=True), "block disk-leaves-replication"),
        (disk_move(FAST, state(ON_TANK, job(), **TIGHT), delete=True, source=SOURCE), "info disk-replica-lost"),
        (disk_move(FAST, state(ON_TANK, job(), **TIGHT), source=SOURCE), "info disk-replica-lost, warn replica-space"),
        (disk_move(FAST, state(ON_TANK, job(), **TIGHT), delete=True), "info disk-replica-lost, warn replica-space"),
        (
            disk_move(
                NFS, state(VM_DISK, **managed(), **with_storage(replace(NFS, nodes=("pve1", "pve2")))), delete=True
            ),
            "block ha-failover-lost",
        ),
        (disk_move(TANK, state(VM_DISK, **managed()), delete=True), "block ha-failover-lost"),
        (
            disk_move(CEPH, state({"scsi0": f"{ON_THIN},replicate=0", "scsi1": VOLID}, job())),
            "block disk-leaves-replication",
        ),
    ],
)
def test_what_a_disk_move_leaves_of_replication_and_failover(facts, summary):
    expect(check_state_after_disk_moves([facts]), summary)


@pytest.mark.parametrize(
    ("field", "summary"), [("blocking", "block replica-no-base"), ("unverified", "warn replica-no-base"), ("stale", "")]
)
def test_old_volumes_on_the_target_of_a_new_job(field, summary):
    replica = replace(judge_replica(state(), NEW), **{field: (VOLID,)})
    expect(check_old_volumes(VM, replica, ["pve1", "pve2"]), summary)
