# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores from offsite copies. The lab's pve-zsync saves the configurations, and real streams carry the data."""

from __future__ import annotations

import runpy

import pytest

from tests.helpers.client import Lab
from tests.helpers.offsite_site import Site
from tests.system.zfs.pools import SETTLE, Vdev
from tools.area import CHECKOUT

MIB = 2**20
ZFS = {"type": "zfspool", "content": "images,rootdir"}
FULL, SMALL_FILES, THICK = "subvol-200-disk-0", "subvol-201-disk-0", "vm-100-disk-0"
GATE = runpy.run_path(str(CHECKOUT / "roles/offsite_copies/files/gate.py"))
RECEIVE = " ".join(GATE["hiding_volumes"](["zfs", "recv", "-F", "--"]))


class SmallSite(Site):
    def __init__(self):
        guest = {"node": "pve1", "running": False, "disk": {"storage": "tank", "size": "2M", "used": "256K"}}
        self.lab = Lab.from_dict(
            {
                "nodes": ["pve1", "pve2", "pve3"],
                "others": {"backup1": {"pools": {"vault": "1G"}}},
                "storages": {
                    "tank": ZFS | {"pool": "tank", "nodes": ["pve1"]},
                    "new": ZFS | {"pool": "new", "nodes": ["pve3"]},
                },
                "guests": {100: guest, 200: guest | {"type": "ct"}, 201: guest | {"type": "ct"}},
            }
        )
        self.do("pve1", "apt-get install -y pve-zsync")
        self.do("backup1", "zfs create vault/offsite")
        self.steps("pve1", 100, 200, 201)


@pytest.mark.long
def test_full_containers_and_thick_volumes_come_back_on_a_raidz(real_pools):
    site = SmallSite()
    zfs = real_pools(site.lab, pve3=Vdev("raidz2", 6, "64M"))
    snapshots = zfs.names("pve1", "snapshot")
    # A container can write a little more than its limit.
    zfs.sh("pve1", f"zfs set refquota=none tank/{FULL}; zfs set refquota=none tank/{SMALL_FILES}")
    zfs.sh("pve1", f"head -c 1000K /dev/urandom | split -b 4K - /tank/{SMALL_FILES}/small-")
    zfs.write("pve1", f"tank/{FULL}", 2 * MIB)
    sums = {name: zfs.checksum("pve1", f"tank/{name}") for name in (FULL, SMALL_FILES, THICK)}
    for snapshot in snapshots:
        copy = f"vault_backup1/offsite/{snapshot.partition('@')[0].partition('/')[2]}"
        zfs.sh("pve1", f"zfs destroy {snapshot}; zfs snapshot {snapshot}; zfs send {snapshot} | {RECEIVE} {copy}")
    assert zfs.sh("pve1", f"{SETTLE}; find /dev/zvol -path '*/offsite/*'") == ""
    assert (
        zfs.get("pve1", f"tank/{SMALL_FILES}", "referenced") < 2 * MIB < zfs.get("pve1", f"tank/{FULL}", "referenced")
    )

    for vmid in (200, 201, 100):
        site.lose(vmid)
        site.restore(vmid, storage="new")

    assert {name: zfs.checksum("pve3", f"new/{name}") for name in sums} == sums
    assert zfs.sh("pve3", f"{SETTLE}; ls /dev/zvol/new_pve3").split() == [THICK]
    assert zfs.get("pve3", f"new/{THICK}", "refreservation") > 2 * MIB
    for vmid, name in ((200, FULL), (201, SMALL_FILES)):
        quota = zfs.get("pve3", f"new/{name}", "refquota")
        assert quota > zfs.get("pve3", f"new/{name}", "referenced") > 2 * MIB
        assert site.lab.get(f"/nodes/pve3/lxc/{vmid}/config")["rootfs"] == f"new:{name},size={quota // MIB}M"
        assert zfs.get("pve3", f"new/{name}", "acltype") == "posix"


def test_an_older_copy_loses_its_device_with_the_next_stream(real_pools):
    zfs = real_pools(SmallSite().lab)
    disk, copy = f"tank/{THICK}", f"vault_backup1/offsite/{THICK}"
    devices = f"{SETTLE}; find /dev/zvol -path '*/offsite/*' | wc -l"
    zfs.sh("pve1", f"zfs snapshot {disk}@a; zfs send {disk}@a | zfs recv -F {copy}")
    assert zfs.sh("pve1", devices).strip() == "1"
    zfs.sh("pve1", f"zfs snapshot {disk}@b; zfs send -i @a {disk}@b | {RECEIVE} {copy}")
    zfs.sh("pve1", f"for second in $(seq 20); do test -e /dev/zvol/{copy} || break; sleep 1; done")
    assert zfs.sh("pve1", devices).strip() == "0"
