# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Storage that is only said to be shared."""

from __future__ import annotations

import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import judge_move
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import MoveFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage

from .fixtures import Fixture, ids, judged
from .made import DISKS, GIB, STORAGES, VM, move, scope, status, stopped

SAID = Storage("said", "dir", DISKS, shared=True, where="/mnt/said", is_mountpoint=True)


def sizes(source: int, target: int, kind: str = "dir", running: bool = True) -> MoveFacts:
    """Sizes in GiB that the two nodes tell of a storage that is flagged as shared."""
    seen = (status("said", "pve1", GIB, source * GIB), status("said", "pve2", GIB, target * GIB))
    guest = VM if running else stopped(VM)
    config = {"scsi0": "said:104/vm-104-disk-0.raw,size=8G"}
    return move(guest, config, state={"storages": (*STORAGES, replace(SAID, type=kind)), "storage_status": seen})


FIXTURES = [
    Fixture("shared-flag", lambda: sizes(100, 200), lambda: sizes(100, 100)),
    Fixture("shared-flag", lambda: sizes(100, 200, "lvm"), lambda: sizes(100, 200, "nfs")),
    Fixture("shared-flag", lambda: sizes(100, 200, running=False), lambda: sizes(100, 100, running=False)),
    Fixture(
        "shared-flag-unsure",
        lambda: scope(storages=(*STORAGES, replace(SAID, is_mountpoint=False))),
        lambda: scope(storages=(*STORAGES, SAID)),
    ),
]


def test_what_is_said() -> None:
    (finding,) = (item for item in judge_move(sizes(100, 250)) if item.id == "shared-flag")
    assert finding.message == (
        "storage said is flagged as shared, but is a different one on pve2 (250 GiB) than on pve1 (100 GiB), so"
        " 104 billing-db would arrive without scsi0"
    )


@pytest.mark.parametrize("target", [100_000, 100_090])
def test_what_nodes_round_differently_is_one_storage(target: int) -> None:
    assert "shared-flag" not in ids(sizes(100_000, target))


def test_the_remedy_names_the_mount_point_above_a_folder(tmp_path) -> None:
    folder = tmp_path / "dumps; $(x)"
    folder.mkdir()
    storage = replace(SAID, is_mountpoint=False, where=str(folder))
    (finding,) = (item for item in judged(scope(storages=(*STORAGES, storage))) if item.id == "shared-flag-unsure")
    assert "pvesm set said --shared 0" in finding.remedy
    script = f'pvesm() {{ echo "$4"; }}; {finding.remedy.partition("mounted: ")[2]}'
    mount = Path(subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True).stdout.strip())
    assert mount.is_mount() and mount in folder.resolve().parents


def test_an_export_whose_size_follows_its_pool_is_one_storage() -> None:
    facts = sizes(100, 100)
    seen = (status("said", "pve1", 60 * GIB, 100 * GIB), status("said", "pve2", 59 * GIB, 99 * GIB))
    assert "shared-flag" not in ids(replace(facts, state=replace(facts.state, storage_status=seen)))


@pytest.mark.parametrize(("storage", "free", "warns"), [("said", 60, False), ("said", 90, True), ("ceph", 90, False)])
def test_a_move_only_doubts_a_directory_that_it_needs_and_that_differs(storage: str, free: int, warns: bool) -> None:
    seen = (status("said", "pve1", 60 * GIB, 100 * GIB), status("said", "pve2", free * GIB, 100 * GIB))
    storages = (*STORAGES, replace(SAID, is_mountpoint=False))
    whole = scope(config={"scsi0": f"{storage}:vm-104-disk-0,size=8G"}, storages=storages, storage_status=seen)
    assert ("shared-flag-unsure" in ids(replace(whole, only_guests=frozenset({104})))) is warns
