# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The move of a disk to another storage, in rarer situations."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.disk_size import check_size_for_disk_move
from ansible_collections.pve.mobility.plugins.module_utils.checks.disks import (
    check_disk_clones,
    check_disk_encryption,
    check_disk_snapshots,
    check_disk_space,
    check_disk_stays_thin,
    check_ha_rebalancing,
    check_live_disk_move,
    check_other_volume_users,
    check_protected_container,
    check_replica_lost,
    check_same_storage,
    check_source_storage,
    check_target_pool,
    check_target_storage,
    check_tpm_target,
    check_volume_has_size,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.protection import check_offsite_for_disk_moves
from ansible_collections.pve.mobility.plugins.module_utils.checks.snapshot_support import ends_snapshots
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import ClusterOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.disk_move import StoragePlace, StoredVolume
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_space import SpaceNeed

from .fixtures import expect
from .made import job
from .made_disk_move import CEPH, GIB, NFS, TANK, VG, VM, move

ON_TANK = "scsi0: tank:vm-104-disk-0,size=32G"
EFI = "efidisk0: nfs:104/vm-104-disk-1.raw,size=1M"
THIN = StoragePlace("thin", "lvmthin", TANK.content, total=100 * GIB, avail=90 * GIB)
KRBD = replace(CEPH, id="krbd", krbd=True)
POOL = replace(TANK, pool="tank/data", backing=frozenset({"tank/data"}))
ALIAS = replace(POOL, id="alias")
RUNNING = replace(VM, status="running")
CONTAINER = replace(VM, type="lxc")


def changed(line=ON_TANK, target=CEPH, **fields):
    return replace(move(line, target), **fields)


def live(options="", target=VG, line=ON_TANK, **fields):
    return changed(line + options, target, running=True, **fields)


RENAMED = changed(target=ALIAS, source=POOL)
IO_URING = "block disk-io-uring"


@pytest.mark.parametrize(
    ("facts", "summary"),
    [
        (live(), "warn disk-io-uring"),
        (live(machine="pc-q35-9.2"), IO_URING),
        (live(machine="pc-q35-10.0"), ""),
        (live(",aio=io_uring"), IO_URING),
        (live(",aio=native"), ""),
        (live(source=None), "warn disk-io-uring"),
        (live(source=replace(VG, id="vg2")), ""),
        (live(source=KRBD), "warn disk-io-uring"),
        (live(",cache=writeback", source=KRBD), ""),
        (live(target=KRBD), ""),
        (live(",cache=writeback,aio=io_uring", KRBD), IO_URING),
        (live(target=KRBD, source=replace(NFS, type="btrfs")), "warn disk-io-uring"),
        (live(",cache=none", KRBD, source=replace(NFS, type="btrfs")), ""),
        (live(line="unused0: tank:vm-104-disk-0"), ""),
        (live(guest=CONTAINER), ""),
        (live(line="tpmstate0: tank:vm-104-disk-0"), "block disk-tpm-running"),
        (live(line=EFI), "warn disk-efi-running"),
        (live(line=EFI, machine="pc-q35-9.2"), "block disk-efi-running"),
        (live(line=EFI, target=NFS), ""),
        (live(line=EFI, format="qcow2"), ""),
        (live(line=EFI, target=replace(CEPH, type="plugin"), machine="pc-q35-9.2"), "warn disk-efi-running"),
        (live(line="ide2: gone:vm-104-cloudinit,media=cdrom"), "block disk-cloudinit-running"),
        (live(line="ide2: nfs:104/vm-104-cloudinit.raw,media=cdrom"), "warn disk-cloudinit-running"),
        (changed("ide2: nfs:104/vm-104-cloudinit.raw,media=cdrom"), "info disk-cloudinit"),
    ],
)
def test_disks_that_cannot_move_while_the_vm_runs(facts, summary):
    expect(check_live_disk_move(facts), summary)


UNLIMITED = "rootfs: tank:subvol-104-disk-0"


@pytest.mark.parametrize(
    ("check", "facts", "summary"),
    [
        (
            check_source_storage,
            changed(source=replace(TANK, enabled=False), guest=RUNNING),
            "block storage-not-on-source",
        ),
        (check_source_storage, changed(source=replace(TANK, active=False)), "block storage-not-on-source"),
        (
            check_source_storage,
            changed(source=replace(TANK, active=False), guest=RUNNING),
            "warn storage-not-on-source",
        ),
        (check_source_storage, changed(source=replace(NFS, active=False)), "warn storage-not-on-source"),
        (check_same_storage, RENAMED, "info disk-same-storage"),
        (check_same_storage, replace(RENAMED, source=replace(POOL, thin=False)), "warn disk-same-storage"),
        (check_same_storage, replace(RENAMED, target=replace(ALIAS, thin=False)), "warn disk-same-storage"),
        (check_protected_container, replace(RENAMED, protected=True, guest=CONTAINER), "block disk-protected"),
        (check_protected_container, changed(protected=True), ""),
        (check_disk_encryption, changed(encrypted=True), "block disk-decrypted"),
        (check_disk_encryption, changed(target=TANK, encrypted=True), ""),
        (check_disk_encryption, changed(encrypted=True, target_encrypted=True), ""),
        (check_disk_encryption, changed(encrypted=None), "info disk-encryption-unknown"),
        (check_disk_encryption, changed(encrypted=None, delete=True), "warn disk-encryption-unknown"),
        (check_volume_has_size, changed(UNLIMITED, guest=CONTAINER), "block disk-no-size"),
        (check_volume_has_size, changed(UNLIMITED, NFS, guest=CONTAINER), "warn disk-space-unsure"),
        (check_volume_has_size, changed(UNLIMITED, NFS, guest=CONTAINER, volume=StoredVolume("", used=5)), ""),
        (check_disk_stays_thin, live(target=THIN), "warn thin-lost"),
        (check_disk_stays_thin, live(target=THIN, source=VG), ""),
        (check_other_volume_users, changed("scsi0: tank:vm-7-disk-0"), "warn disk-foreign"),
        (
            check_other_volume_users,
            changed("scsi0: tank:vm-7-disk-0", delete=True, aliases=("scsi1",)),
            "block disk-foreign, block disk-aliased",
        ),
        (check_tpm_target, changed("tpmstate0: tank:vm-104-disk-0", replace(CEPH, type="zfs")), "block disk-tpm-iscsi"),
        (
            check_tpm_target,
            changed("tpmstate0: tank:vm-104-disk-0", replace(CEPH, type="zfs"), qemu_server=(9, 1, 9)),
            "block disk-tpm-iscsi",
        ),
        (check_disk_snapshots, changed(snapshots=("a", "b"), delete=True), "block disk-snapshots"),
        (check_disk_snapshots, replace(RENAMED, snapshots=("a",), delete=True), "warn disk-snapshots-stay"),
        (check_disk_clones, changed(clones=("a",), delete=True), "block disk-has-clones"),
        (check_disk_clones, changed("scsi0: tank:base-9-disk-0/vm-104-disk-0", clones=("a",)), "info disk-unlinked"),
        (
            check_size_for_disk_move,
            live(line="scsi0: tank:vm-104-disk-0", volume=StoredVolume("", size=1001)),
            "block disk-size-unaligned",
        ),
        (
            check_size_for_disk_move,
            live(line="scsi0: vg:vm-104-disk-0.qcow2", volume=StoredVolume("", size=2**20)),
            "warn disk-size-unaligned",
        ),
        (check_size_for_disk_move, live(line="scsi0: vg:vm-104-disk-0,size=1M"), ""),
    ],
)
def test_what_is_said_of_one_disk(check, facts, summary):
    expect(check(facts), summary)


@pytest.mark.parametrize(
    ("check", "moves", "summary"),
    [
        (check_target_storage, [changed(target=replace(CEPH, enabled=False))], "block disk-target"),
        (check_target_storage, [changed(target=replace(CEPH, active=False))], "block disk-target"),
        (check_target_storage, [changed(target=replace(CEPH, content=frozenset({"iso"})))], "block disk-target"),
        (
            check_target_storage,
            [changed(target=replace(CEPH, content=frozenset({"images"})), guest=CONTAINER)],
            "block disk-target",
        ),
        (check_disk_space, [changed(target=VG)] * 2, "block disk-space"),
        (check_disk_space, [changed()] * 2, "warn disk-space-unsure"),
        (check_disk_space, [changed(target=THIN)] * 3, "block disk-space-unsure"),
        (
            check_target_pool,
            [changed(target=replace(TANK, health="DEGRADED"), target_locked_by="tank")],
            "block key-not-loaded, warn target-pool-health",
        ),
        (check_target_pool, [changed(target=replace(VG, avail=33 * GIB))], "warn space-headroom"),
        (check_target_pool, [changed(target=replace(VG, total=0, avail=33 * GIB))], ""),
        (
            check_offsite_for_disk_moves,
            [changed(offsite_jobs=("daily",)), changed("unused0: tank:vm-104-disk-1", offsite_jobs=("daily",))],
            "block offsite-lost",
        ),
        (check_offsite_for_disk_moves, [replace(RENAMED, offsite_jobs=("daily",))], ""),
    ],
)
def test_what_is_said_of_all_disks_together(check, moves, summary):
    expect(check(moves), summary)


ON_START, ALWAYS = ClusterOptions(rebalance_on_start=True), ClusterOptions(auto_rebalance=True)


@pytest.mark.parametrize(
    ("guest", "renames", "jobs", "options", "summary"),
    [
        (RUNNING, True, (), ON_START, "block disk-ha-rebalance"),
        (RUNNING, True, (job(),), ON_START, "block disk-ha-rebalance"),
        (RUNNING, True, (), ALWAYS, ""),
        (RUNNING, True, (), None, "warn disk-ha-rebalance"),
        (VM, True, (job(),), ALWAYS, "block disk-ha-rebalance"),
        (VM, True, (job(),), ON_START, ""),
        (VM, True, (), None, ""),
        (VM, False, (job(),), None, ""),
        (replace(RUNNING, type="lxc"), False, (), ON_START, "warn disk-ha-rebalance"),
    ],
)
def test_ha_may_migrate_a_guest_while_its_disks_move(guest, renames, jobs, options, summary):
    fields = {"guest": replace(guest, hastate="started"), "jobs": jobs, "balancing": options}
    moves = [changed(target=ALIAS, **fields), replace(RENAMED, **fields)]
    expect(check_ha_rebalancing(moves if renames else moves[:1]), summary)


@pytest.mark.parametrize(
    ("facts", "disabled", "summary"),
    [
        (changed(), False, "warn disk-leaves-replication"),
        (changed(source=None), False, ""),
        (changed(source=NFS, target=replace(TANK, shared=True)), False, ""),
        (changed(ON_TANK + ",replicate=0"), False, ""),
        (changed(source=NFS, target=TANK), True, "warn disk-replica-lost"),
        (RENAMED, False, "warn disk-replica-lost"),
        (RENAMED, True, ""),
    ],
)
def test_a_disk_loses_its_replica_if_zfs_is_at_one_end(facts, disabled, summary):
    expect(check_replica_lost(facts, [job(disabled=disabled)]), summary)


SIZE = 32 * GIB
LITTLE = StoredVolume("", used=GIB)


@pytest.mark.parametrize(
    ("facts", "least", "most"),
    [
        (live(target=THIN, source=None, volume=LITTLE), GIB, SIZE),
        (live(",format=qcow2", THIN, source=VG), 0, SIZE),
        (live(",format=qcow2", THIN, source=replace(NFS, type="dir"), volume=LITTLE), GIB, GIB),
        (live(target=THIN, source=CEPH, volume=LITTLE), GIB, GIB),
        (changed(source=None, volume=LITTLE), GIB, GIB),
        (changed(source=None), 0, SIZE),
        (changed(source=THIN), 0, 10 * GIB),
        (changed(source=replace(THIN, active=False)), 0, SIZE),
        (changed(source=replace(THIN, total=0, avail=0)), 0, SIZE),
        (changed(target=THIN, volume=LITTLE), GIB, 5 * GIB),
    ],
)
def test_the_space_that_a_copy_takes_on_thin_storage(facts, least, most):
    assert facts.needs == SpaceNeed(least, most, SIZE, most)


def test_a_volume_without_a_limit_needs_what_it_uses():
    assert changed(UNLIMITED, volume=LITTLE).needs == SpaceNeed(GIB, GIB, GIB, GIB)


def test_a_mirror_from_a_block_device_fills_a_thin_pool_unless_nothing_is_copied():
    pool = replace(THIN, backing=frozenset({"pve/data"}))
    assert [live(target=pool, source=source).fills for source in (KRBD, pool, replace(pool, id="alias"))] == [
        True,
        True,
        False,
    ]


def test_a_new_storage_id_ends_no_snapshots():
    facts = changed(target=replace(ALIAS, type="dir"), source=POOL)
    assert (ends_snapshots(facts), ends_snapshots(replace(facts, source=TANK))) == (False, True)
