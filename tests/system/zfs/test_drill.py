# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A drill that lasts for several runs of replication."""

from __future__ import annotations

import pytest

from tests.helpers.drill_kill import drill
from tests.helpers.recovery_case import alive

STORAGES = {"tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "nodes": ["pve1", "pve2"]}}
GUEST = {
    "node": "pve1",
    "disk": {"storage": "tank", "size": "4M", "used": "256K"},
    "replicate": {"pve2": {"schedule": "*/2"}},
    "boot_time": "260s",
}


@pytest.mark.long
def test_the_replica_is_current_after_a_drill_that_has_stopped_replication(real_pools):
    lab = alive({100: GUEST | {"agent": 1}}, storages=STORAGES)
    zfs, disk, sums = real_pools(lab), "tank/vm-100-disk-0", {}
    replicated = zfs.checksum("pve2", disk)

    def meanwhile():
        if not sums and lab.cluster.nodes["pve1"].replication_state["100-0"]["fail_count"]:
            sums.update(clone=zfs.checksum("pve2", "tank/vm-9000100-disk-0"), newest=zfs.write("pve1", disk))

    result = drill(lab, meanwhile, guests=[100])
    assert sums["clone"] == replicated
    assert zfs.checksum("pve2", disk) == sums["newest"] != replicated
    assert (result["guests"][0]["state"], result["problems"]) == ("booted", [])
    assert (zfs.names("pve2"), len(zfs.names("pve2", "snapshot"))) == ([disk], 1)


def test_the_clone_of_a_full_container_has_its_permissions_and_a_limit(real_pools):
    guest = GUEST | {"type": "ct", "boot_time": "5s", "replicate": {"pve2": {"schedule": "5:00"}}}
    lab = alive({200: guest | {"disk": {"storage": "tank", "size": "2M", "used": "256K"}}}, storages=STORAGES)
    zfs, disk, clone, seen = real_pools(lab), "tank/subvol-200-disk-0", "tank/subvol-9000200-disk-0", {}
    (snapshot,) = zfs.names("pve2", "snapshot")
    zfs.sh("pve2", f"zfs set refquota=none {disk}; zfs destroy {snapshot}")
    replicated = zfs.write("pve2", disk, 2**21)
    zfs.sh("pve2", f"chmod 600 /{disk}/data; setfacl -m u:1000:r /{disk}/data; zfs snapshot {snapshot}")

    def meanwhile():
        if not seen and lab.cluster.nodes["pve2"].running:
            read = f"setpriv --reuid 1000 --regid 1000 --clear-groups dd if=/{clone}/data iflag=direct bs=1M | md5sum"
            seen.update(sum=zfs.sh("pve2", f"{read} || true").split()[0], quota=zfs.get("pve2", clone, "refquota"))

    assert drill(lab, meanwhile, guests=[200])["problems"] == []
    assert seen["sum"] == replicated
    assert 2**21 < seen["quota"] < 2**22
