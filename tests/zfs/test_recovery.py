# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The dataset steps of a recovery on genuine ZFS, judged by checksums. The pools ``old`` and ``new`` are two nodes."""

from __future__ import annotations

import itertools

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery.recover import takeover_line
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster import Guest
from ansible_collections.pve.mobility.plugins.module_utils.planning.recovery.datasets import (
    listing,
    newest_common,
    parse_datasets,
    set_aside,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.recovery.plan import Rescue, casualty
from tools.zfs import corner

DISKS = ("subvol-100-disk-0", "subvol-100-disk-1")
FIRST, SECOND, THIRD = (f"__replicate_100-0_{1795400000 + 900 * n}__" for n in range(3))
CONFIG = "lock: backup\nmp1: /mnt,mp=/a\nmp10: nas:x,mp=/b\n\n[before]\nmp1: /mnt,mp=/a\n"
NOW = 1795410000


@pytest.fixture
def zfs():
    with corner() as place:
        for pool in ("old", "new"):
            place.do("truncate", "-s", "128M", f"/run/pools/{pool}.img")
            # zfs-fuse lets go of a mounted dataset only after a while, so they are mounted when they are used.
            place.do("zpool", "create", "-m", f"/run/pools/{pool}", pool, f"/run/pools/{pool}.img")
        place.do("mkdir", "-p", "/run/pve/nodes/pve1/lxc", "/run/pve/nodes/pve2/lxc")
        yield place


def checksum(zfs, dataset, write=False):
    zfs.run("zfs", "mount", dataset)
    if write:
        zfs.do("dd", "if=/dev/urandom", f"of=/run/pools/{dataset}/data", "bs=64k", "count=4")
    found = zfs.do("sha256sum", f"/run/pools/{dataset}/data").split()[0]
    zfs.do("zfs", "unmount", dataset)
    return found


def replicate(zfs, source, target, disk, snapshot, base=""):
    """With the options of Proxmox VE."""
    since = f"-I {base}" if base else ""
    zfs.do("sh", "-c", f"zfs send -R {since} {source}/{disk}@{snapshot} | zfs receive -uF {target}/{disk}")


def read(zfs, pool):
    found = parse_datasets("\n".join(zfs.run(*command).stdout for command in listing(pool)))
    return [found[f"{pool}/{disk}"] for disk in DISKS]


@pytest.mark.parametrize("discard", [False, True])
def test_a_node_dies_between_two_disks_and_returns(zfs, discard):
    sums = {}
    for disk in DISKS:
        zfs.do("zfs", "create", f"old/{disk}")
    for disk, snapshot in itertools.product(DISKS, (FIRST, SECOND)):
        sums[disk, snapshot] = checksum(zfs, f"old/{disk}", write=True)
        zfs.do("zfs", "snapshot", f"old/{disk}@{snapshot}")
        if (disk, snapshot) != (DISKS[1], SECOND):
            replicate(zfs, "old", "new", disk, snapshot, FIRST * (snapshot == SECOND))
    last = [checksum(zfs, f"old/{disk}", write=True) for disk in DISKS]
    zfs.do("sh", "-c", 'printf %s "$0" >/run/pve/nodes/pve1/lxc/100.conf', CONFIG)

    disks = read(zfs, "new")
    rescue = Rescue(
        item=casualty(Guest(100, "lxc", "pve1"), CONFIG), state="planned", target="pve2", snapshot=newest_common(disks),
        disks=tuple(disks), keep=() if discard else (disks[0],), missing=("mp1",),
    )  # fmt: skip
    line = takeover_line(rescue, NOW).replace("/etc/pve/", "/run/pve/")
    zfs.do("sh", "-c", line)
    assert [checksum(zfs, disk.name) for disk in disks] == [sums[disk, FIRST] for disk in DISKS]
    assert discard or checksum(zfs, disks[0].kept_name(NOW)) == sums[DISKS[0], SECOND]
    assert zfs.do("cat", "/run/pve/nodes/pve2/lxc/100.conf") == CONFIG.replace(
        "lock: backup\n", "#recover_node removed "
    )

    since = [checksum(zfs, disk.name, write=True) for disk in disks]
    assert zfs.run("sh", "-c", line).returncode, "the guest has been taken"
    assert [checksum(zfs, disk.name) for disk in disks] == since

    plans = [
        set_aside(*pair, discard=discard, now=NOW) for pair in zip(read(zfs, "old"), read(zfs, "new"), strict=True)
    ]
    for disk, plan in zip(DISKS, plans, strict=True):
        assert plan.since == 1795400000
        if plan.command:
            zfs.do(*plan.command)
        zfs.do("zfs", "snapshot", f"new/{disk}@{THIRD}")
        replicate(zfs, "new", "old", disk, THIRD, FIRST * discard)
    assert [checksum(zfs, f"old/{disk}") for disk in DISKS] == since
    assert [checksum(zfs, plan.kept_as) for plan in plans if plan.kept_as] == ([] if discard else last)
