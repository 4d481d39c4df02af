# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node dies between two disks of a replication run, its guest is recovered, and the node returns."""

from __future__ import annotations

import pytest

from tests.helpers.recovery_case import alive, bring_back, copies, kill, recover, running
from tests.system.zfs import replication

STORAGES = {"tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "nodes": ["pve1", "pve2"]}}
DISK = {"storage": "tank", "size": "4M", "used": "1M"}
DISKS = ("tank/vm-100-disk-0", "tank/vm-100-disk-1")


@pytest.mark.always
def test_a_node_dies_between_two_disks_and_returns(real_pools):
    guest = {"node": "pve1", "agent": 1, "disks": {"scsi0": DISK, "scsi1": DISK}, "replicate": copies(pve2="10m")}
    lab = alive({100: guest}, storages=STORAGES)
    zfs = real_pools(lab)
    replicated = [zfs.checksum("pve1", disk) for disk in DISKS]
    half_sent = zfs.write("pve1", DISKS[0])
    base = zfs.names("pve1", "snapshot")[0].partition("@")[2]
    newer = f"__replicate_100-0_{int(lab.cluster.engine.now)}__"
    zfs.sh("pve1", f"zfs snapshot {DISKS[0]}@{newer} {DISKS[1]}@{newer}")
    replication.send(zfs.machine, zfs.name("pve1", DISKS[0]), zfs.name("pve2", DISKS[0]), newer, base)
    last = [zfs.write("pve1", disk) for disk in DISKS]

    recover(kill(lab))
    assert running(lab) == [(100, "pve2")]
    assert [zfs.checksum("pve2", disk) for disk in DISKS] == replicated
    assert [zfs.checksum("pve2", name) for name in zfs.names("pve2") if "/kept-" in name] == [half_sent]

    since = [zfs.write("pve2", disk) for disk in DISKS]
    bring_back(lab)
    recover(lab, state="returned")
    lab.advance(120)
    assert [zfs.checksum("pve1", disk) for disk in DISKS] == since
    assert [zfs.checksum("pve1", name) for name in zfs.names("pve1") if "/kept-" in name] == last


@pytest.mark.parametrize("rolled_back", [False, True])
def test_a_node_dies_after_a_live_move_to_it(real_pools, rolled_back):
    guest = {"node": "pve2", "agent": 1, "disks": {"scsi0": DISK, "scsi1": DISK}, "replicate": copies(pve1="10m")}
    lab = alive({100: guest}, storages=STORAGES)
    zfs = real_pools(lab)
    at_snapshot = [zfs.write("pve2", disk) for disk in DISKS]
    lab.wait_task(lab.post("/nodes/pve2/qemu/100/migrate", {"target": "pve1", "online": 1, "with-local-disks": 1}))
    at_switch = [zfs.write("pve2", disk) for disk in DISKS]
    if rolled_back:
        # As a run does that fails in the first disk.
        zfs.sh("pve2", f"zfs rollback -r {zfs.names('pve2', 'snapshot')[0]}")
    zfs.sh("pve2", "zpool sync")

    recover(kill(lab, seconds=20))
    assert running(lab) == [(100, "pve2")]
    assert [zfs.checksum("pve2", disk) for disk in DISKS] == (at_snapshot if rolled_back else at_switch)
    assert [zfs.checksum("pve2", name) for name in zfs.names("pve2") if "/kept-" in name] == at_switch[1:] * rolled_back
