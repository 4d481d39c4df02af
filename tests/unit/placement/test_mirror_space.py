# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The space that a live move needs for a file."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from tests.unit.checks.fixtures import ids
from tests.unit.checks.made import DISKS, GIB, STORAGES, VM, move, status


@pytest.mark.parametrize(("suffix", "finding"), [("qcow2", "space-unsure"), ("raw", "space")])
def test_a_mirror_only_fills_a_raw_file_for_certain(suffix: str, finding: str) -> None:
    known = {
        "storages": (*STORAGES, Storage("files", "dir", DISKS)),
        "storage_status": (status("files", "pve2", 20 * GIB, 100 * GIB),),
    }
    facts = move(VM, {"scsi0": f"files:104/vm-104-disk-0.{suffix},size=32G"}, state=known)
    assert {"space", "space-unsure"}.intersection(ids(facts)) == {finding}
