# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the repair of a replica does to datasets, judged by checksums."""

from __future__ import annotations

import pytest

from tests.helpers.by_token import sh, succeeds
from tests.system.zfs.recovery_case import DISK, FIRST, SECOND, SUBVOL, cluster, container, guest, kept


def lose_snapshots(zfs, host, dataset):
    for name in zfs.names(host, "snapshot"):
        if name.startswith(f"{dataset}@"):
            sh(zfs.lab, host, f"zfs destroy {name}")


def missing(lab):
    (job,) = succeeds(lab, "replication_info", features=["audit"])["jobs"]
    assert job["evidence"] == "datasets"
    return job["missing"]


def repair(lab, vmid, **options):
    return succeeds(lab, "replication_job", features=["replication"], guest=str(vmid), repair=True, **options)


@pytest.mark.always
def test_only_the_blocking_volume_is_set_aside_and_it_reserves_no_space(real_pools):
    lab = cluster({100: guest(DISK, DISK)}, thick=True)
    zfs = real_pools(lab)
    old, new = zfs.checksum("pve2", SECOND), zfs.write("pve1", SECOND)
    lose_snapshots(zfs, "pve2", SECOND)
    assert missing(lab) == ["scsi1"]

    (done,) = repair(lab, 100)["repaired"]
    (aside,) = done["set_aside"]
    assert kept(zfs, "pve2") == [old]
    assert zfs.get("pve2", aside["kept_as"], "refreservation") == 0
    assert [zfs.checksum("pve2", disk) for disk in (FIRST, SECOND)] == [zfs.checksum("pve1", FIRST), new]
    assert missing(lab) == []
    assert not repair(lab, 100)["changed"]


@pytest.mark.long
@pytest.mark.parametrize("held", [False, True])
def test_discard_deletes_the_old_copy_of_a_container_unless_it_has_a_hold(real_pools, held):
    lab = cluster({200: container()})
    zfs = real_pools(lab)
    old, new = zfs.checksum("pve2", SUBVOL), zfs.write("pve1", SUBVOL)
    lose_snapshots(zfs, "pve1", SUBVOL)
    if held:
        (snapshot,) = zfs.names("pve2", "snapshot")
        sh(lab, "pve2", f"zfs hold backup {snapshot}")
    assert missing(lab) == ["rootfs"]

    repair(lab, 200, discard=["200"])
    assert kept(zfs, "pve2") == ([old] if held else [])
    assert zfs.checksum("pve2", SUBVOL) == new
    assert missing(lab) == []
