# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the checks of a disk's move begin and end, and what they say of its replicas."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.afterwards import check_state_after_disk_moves
from ansible_collections.pve.mobility.plugins.module_utils.checks.disk_size import check_size_for_disk_move
from ansible_collections.pve.mobility.plugins.module_utils.checks.disks import (
    check_disk_space,
    check_ha_rebalancing,
    check_live_disk_move,
    check_other_volume_users,
    check_protected_container,
    check_replica_lost,
    check_same_storage,
    check_target_pool,
    check_tpm_target,
    check_volume_has_size,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import judge_disks
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.disk_move import StoragePlace

from .fixtures import expect
from .made import NODES, cluster, job, status
from .made import TANK as TANK_STORAGE
from .made_disk_move import CEPH, GIB, NFS, TANK, VG, VM, move

ON_TANK = "scsi0: tank:vm-104-disk-0,size=32G"
POOL = replace(TANK, pool="tank/data", backing=frozenset({"tank/data"}))
ALIAS = replace(POOL, id="alias")
CONTAINER = replace(VM, type="lxc")
DRBD = replace(CEPH, id="drbd", type="drbd")
THIN = StoragePlace("thin", "lvmthin", TANK.content, total=100 * GIB, avail=10 * GIB)
GROUP = replace(VG, backing=frozenset({"vg"}))
EFI = "efidisk0: nfs:104/vm-104-disk-1.raw,size=1M"
UNALIGNED = "warn disk-size-unaligned"


def changed(line=ON_TANK, target=CEPH, **fields):
    return replace(move(line, target), **fields)


def live(line=ON_TANK, target=VG, **fields):
    return changed(line, target, running=True, **fields)


@pytest.mark.parametrize(
    ("check", "facts", "summary"),
    [
        (
            check_same_storage,
            changed(target=ALIAS, source=replace(POOL, thin=False), guest=CONTAINER),
            "info disk-same-storage",
        ),
        (
            check_same_storage,
            changed(target=replace(GROUP, id="alias", thin=True), source=GROUP),
            "info disk-same-storage",
        ),
        (check_protected_container, changed(guest=CONTAINER), ""),
        (check_volume_has_size, changed("rootfs: tank:subvol-104-disk-0,size=8G", guest=CONTAINER), ""),
        (check_volume_has_size, changed("unused0: tank:vm-104-disk-0"), ""),
        (
            check_volume_has_size,
            changed("rootfs: nfs:104/subvol-104-disk-0", TANK, guest=CONTAINER),
            "warn disk-space-unsure",
        ),
        (
            check_other_volume_users,
            changed("scsi0: tank:vm-7-disk-0", ALIAS, source=POOL, delete=True, aliases=("scsi1",)),
            "warn disk-foreign",
        ),
        (check_other_volume_users, changed("ide2: tank:vm-7-cloudinit,media=cdrom"), ""),
        (check_tpm_target, changed("tpmstate0: tank:vm-104-disk-0"), ""),
        (check_tpm_target, changed(target=replace(CEPH, type="zfs")), ""),
        (check_live_disk_move, live("ide2: tank:vm-104-cloudinit,media=cdrom"), "block disk-cloudinit-running"),
        (check_live_disk_move, live(EFI, DRBD, machine="pc-q35-9.2"), "block disk-efi-running"),
        (check_live_disk_move, live("scsi0: vg:vm-104-disk-0,aio=io_uring"), ""),
        (check_live_disk_move, live(ON_TANK + ",aio=io_uring", NFS), ""),
        (check_size_for_disk_move, live(target=DRBD), UNALIGNED),
        (check_size_for_disk_move, live(target=DRBD, source=None), UNALIGNED),
        (check_size_for_disk_move, live(target=replace(DRBD, layout={"exactsize": "Yes"})), ""),
        (check_size_for_disk_move, live(target=DRBD, guest=CONTAINER), ""),
        (check_size_for_disk_move, live(target=DRBD, format="qcow2"), ""),
        (check_size_for_disk_move, live(EFI, DRBD), ""),
        (check_size_for_disk_move, live("scsi0: drbd:vm-104-disk-0,size=1M", source=DRBD), UNALIGNED),
        (check_size_for_disk_move, live("scsi0: tank:vm-104-disk-0,size=1001K", replace(TANK, id="fast")), UNALIGNED),
        (lambda facts: check_replica_lost(facts, [job()]), changed(source=NFS, target=VG), ""),
        (lambda facts: check_disk_space([facts]), changed(target=replace(VG, active=False, avail=0)), ""),
        (lambda facts: check_disk_space([facts]), live(target=THIN), "block disk-space"),
        (lambda facts: check_target_pool([facts]), changed(target=replace(TANK, active=False, health="DEGRADED")), ""),
        (lambda facts: check_target_pool([facts]), changed(target=replace(VG, avail=GIB)), ""),
        (
            lambda facts: check_target_pool([facts]),
            changed(target=replace(TANK, avail=0, thin=False, health="DEGRADED")),
            "warn target-pool-health",
        ),
        (lambda facts: check_ha_rebalancing([facts]), changed(target=ALIAS, source=POOL, jobs=(job(),)), ""),
    ],
)
def test_what_is_said_of_one_disk(check, facts, summary):
    expect(check(facts), summary)


def test_each_finding_about_disks_names_their_guest():
    assert {found.guest for found in judge_disks([changed(target=replace(CEPH, enabled=False))])} == {104}
    assert judge_disks([]) == []


FAST = replace(POOL, id="fast", pool="fast", backing=frozenset({"fast"}))
BESIDE = replace(POOL, id="beside", pool="tank/other", backing=frozenset({"tank/other"}))
POOLS = [replace(TANK_STORAGE, id=place.id, where=place.pool, sparse=False) for place in (POOL, FAST, BESIDE, ALIAS)]
JOBS = (job(),)
COPIED_AGAIN = "info disk-replica-lost"
NO_ROOM = f"{COPIED_AGAIN}, block replica-space, warn space-headroom"


def replicated(target, free=500 * GIB, jobs=JOBS, **fields):
    """The move of a disk of 32 GiB. ``free`` is the space in each pool on the node of its replica."""
    rows = tuple(
        status(item.id, node.name, free if node.name == "pve2" else 500 * GIB) for item in POOLS for node in NODES
    )
    lines = dict([ON_TANK.split(": ")])
    state = cluster(VM, lines, storages=tuple(POOLS), storage_status=rows, replication_jobs=jobs)
    config = replace(state.guest_configs[0], used={"scsi0": 32 * GIB})
    state = replace(state, guest_configs=(config,), **fields.pop("known", {}))
    return changed(target=target, source=POOL, state=state, jobs=jobs, **fields)


@pytest.mark.parametrize(
    ("facts", "summary"),
    [
        (replicated(FAST, delete=True), COPIED_AGAIN),
        (replicated(FAST, GIB, delete=True), NO_ROOM),
        (replicated(BESIDE, GIB), NO_ROOM),
        (replicated(BESIDE, GIB, delete=True), COPIED_AGAIN),
        (replicated(ALIAS, GIB), "warn disk-replica-lost"),
        (replicated(FAST, GIB, (job(removing="full"),)), ""),
        (
            replicated(
                FAST, known={"encrypted": lambda node, dataset, _volid: node == "pve1" or dataset == "tank/data"}
            ),
            f"{COPIED_AGAIN}, block replica-decrypted",
        ),
    ],
)
def test_the_replica_of_a_moved_disk_needs_room_and_stays_encrypted(facts, summary):
    expect(check_state_after_disk_moves([facts]), summary)
