# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sizes that the target of a live move rounds up."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import MoveFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage

from .fixtures import Fixture, ids, judged
from .made import DISKS, STORAGES, VM, job, move, stopped

OTHERS = (
    Storage("files", "dir", DISKS, where="/srv/files"),
    Storage("vg", "lvm", DISKS, where="vg"),
    Storage("chain", "lvm", DISKS, where="chain", chained=True),
)
RAW = "files:104/vm-104-disk-0.raw"


def moved(disk: str, to: str, guest: Any = VM, **state: Any) -> MoveFacts:
    return move(guest, {"scsi0": disk}, state={"storages": (*STORAGES, *OTHERS), **state}, storage_map={"": to})


FIXTURES = [
    Fixture("disk-size-unaligned", lambda: moved(f"{RAW},size=1025K", "tank"), lambda: moved(f"{RAW},size=1M", "tank")),
    Fixture("disk-size-unaligned", lambda: moved(f"{RAW},size=5M", "vg"), lambda: moved(f"{RAW},size=8M", "vg")),
]


@pytest.mark.parametrize(
    "facts",
    [
        moved(f"{RAW},size=5M", "vg", stopped(VM)),
        moved("files:104/vm-104-disk-0.qcow2,size=5M", "chain"),
        moved("vg:vm-104-disk-0,size=5M", "vg"),
        moved("nfs:104/vm-104-disk-0.raw,size=5M", "vg"),
        moved("tank:vm-104-disk-0,size=1040K", "tank", replication_jobs=(job(),)),
    ],
    ids=["offline", "qcow2 on LVM", "small extents", "shared", "replicated"],
)
def test_what_gets_no_larger_volume(facts: MoveFacts) -> None:
    assert "disk-size-unaligned" not in ids(facts)


def test_a_listed_size_blocks() -> None:
    facts = moved(f"{RAW},size=4G", "tank")
    config = replace(facts.state.guest_configs[0], listed_sizes={"scsi0": 4194760 * 1024})
    facts = replace(facts, state=replace(facts.state, guest_configs=(config,)))
    (found,) = (item for item in judged(facts) if item.id == "disk-size-unaligned")
    assert found.severity.value == "block"
    assert found.with_remedy == (
        "scsi0 of 104 billing-db has 4194760 KiB, which tank (zfspool) rounds up to a multiple of 1 MiB, so a live copy"
        " fails on the different sizes; enlarge the disk on the node of the VM: qm disk resize 104 scsi0 4097M"
    )
