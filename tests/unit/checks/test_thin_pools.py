# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Pools that cannot take data although their storages show free space, and what a full pool leaves behind."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import Severity
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage, ThinMetadata

from .fixtures import Fixture, judged
from .made import DISKS, GIB, STORAGES, VM, move, scope, status, stopped

MIB = 2**20
ON_THIN = {"scsi0": "thin:vm-104-disk-0,size=200G"}
ON_TANK = {"scsi0": "tank:vm-104-disk-0,size=32G"}


def thin(used_mib, size_mib=128, avail=500 * GIB):
    pool = replace(status("thin", "pve2", avail), metadata=ThinMetadata(size_mib * MIB, int(used_mib * MIB)))
    return {"storages": (*STORAGES, Storage("thin", "lvmthin", DISKS, where="pve/data")), "storage_status": (pool,)}


def keys(root):
    return {"encrypted": lambda *_volume: True, "locked_by": lambda _node, _dataset: root}


FIXTURES = [
    Fixture("thin-metadata", lambda: move(VM, ON_THIN, state=thin(127)), lambda: move(VM, ON_THIN, state=thin(20))),
    Fixture("thin-pool-full", lambda: scope(**thin(120)), lambda: scope(**thin(100))),
    Fixture("thin-pool-full", lambda: scope(**thin(20, avail=40 * GIB)), lambda: scope(**thin(20, avail=60 * GIB))),
    Fixture("guest-halted", lambda: scope(replace(VM, status="io-error")), lambda: scope(replace(VM, status="paused"))),
    Fixture("key-not-loaded", lambda: move(VM, ON_TANK, state=keys("tank")), lambda: move(VM, ON_TANK, state=keys(""))),
]


@pytest.mark.parametrize(
    ("used", "size", "severities"),
    [(124, 128, [Severity.BLOCK]), (3, 4, [Severity.BLOCK]), (2, 4, []), (120, 128, [Severity.WARN]),
     (90, 128, [Severity.WARN]), (70, 128, [])],
)  # fmt: skip
def test_only_what_lvm_refuses_blocks_and_metadata_grows_with_the_data(used, size, severities):
    findings = judged(move(VM, ON_THIN, state=thin(used, size)))
    assert [found.severity for found in findings if found.id == "thin-metadata"] == severities


@pytest.mark.parametrize("target", ["chain", "files"])
def test_qcow2_on_lvm_cannot_be_sent_anywhere_while_its_vm_is_off(target):
    storages = (Storage("chain", "lvm", DISKS, chained=True), Storage("files", "dir", DISKS))
    known = {"storages": storages, "storage_status": tuple(status(item.id, "pve2") for item in storages)}
    disk = {"scsi0": "chain:vm-104-disk-0.qcow2,size=8G"}
    for guest, refused in ((stopped(VM), True), (VM, False)):
        findings = judged(move(guest, disk, state=known, storage_map={"": target}))
        assert [found.id for found in findings].count("format-mismatch") == refused
        assert not any("same type" in found.remedy for found in findings)
