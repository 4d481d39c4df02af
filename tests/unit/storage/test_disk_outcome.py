# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is said of disks that have moved, and how their progress is shown."""

from __future__ import annotations

from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.progress import Phase, Progress
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import TaskStatus
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import outcome as disk_outcome
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.in_progress import parse_copied_volume
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.work import DiskStep, DiskWork
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import parse_vm_disk

SOURCE = "old:100/vm-100-disk-0.raw"
STEP = DiskStep(parse_vm_disk("scsi0", f"{SOURCE},iothread=1,cache=writeback"), "raw", task="UPID:x")
GOOD = TaskStatus("UPID:x", False, "OK")


def work(**more: Any) -> DiskWork:
    return DiskWork(Guest(100, "qemu", "pve1", "web"), DiskRequest("100", "ceph", **more), [STEP])


def config(**more: Any) -> Any:
    return parse_guest_config(100, "qemu", "pve1", {"scsi0": "ceph:vm-100-disk-0,iothread=1,cache=writeback", **more})


def warned(value: str, status: TaskStatus = GOOD, lines: list[str] | None = None, **more: Any) -> list[str]:
    options = {key: more.pop(key) for key in ("delete", "format") if key in more}
    after = config(scsi0=value, **more)
    disk = after.disk("scsi0")
    assert disk is not None
    return disk_outcome.moved_disk_warnings(work(**options), STEP, disk, after, status, lines or [])


def test_settings_that_survive_are_no_matter() -> None:
    assert warned("ceph:vm-100-disk-0,cache=writeback,iothread=1,size=9G") == []


def test_settings_that_are_lost_are_named() -> None:
    (text,) = warned("ceph:vm-100-disk-0,cache=none")
    assert text == (
        "scsi0 of 100 web lost some of its settings: cache=writeback is now none, iothread=1 is now default."
        " Set them again."
    )


def test_another_format_than_was_asked_for() -> None:
    value = "ceph:vm-100-disk-0,iothread=1,cache=writeback"
    assert warned(value, format="qcow2") == ["scsi0 of 100 web became raw, not qcow2."]


def test_an_adopted_move_may_keep_the_source() -> None:
    value = "ceph:vm-100-disk-0,iothread=1,cache=writeback"
    (text,) = warned(value, delete=True, unused3=SOURCE)
    assert f"The source {SOURCE} of scsi0 remains as unused3" in text
    assert warned(value, unused3=SOURCE) == []


def test_a_problem_after_the_disk_had_arrived() -> None:
    value = "ceph:vm-100-disk-0,iothread=1,cache=writeback"
    failed = TaskStatus("UPID:x", False, "unexpected status")
    (text,) = warned(value, failed)
    assert "was moved, but the task then reported a problem: the task was killed" in text


def test_the_properties_of_an_efi_disk_are_written_by_the_move() -> None:
    before = parse_vm_disk("efidisk0", f"{SOURCE},efitype=4m")
    moved = parse_vm_disk("efidisk0", "ceph:vm-100-disk-0,efitype=4m,pre-enrolled-keys=1,size=1M")
    assert disk_outcome.changed_options(before, moved) == []


def test_the_key_under_which_a_source_is_kept() -> None:
    assert disk_outcome.find_unused_key(config(unused1=SOURCE), SOURCE) == "unused1"
    assert disk_outcome.find_unused_key(config(), SOURCE) is None


# ---------------------------------------------------------------- logs

LIVE = [
    "copying volume 'dirb:101/vm-101-disk-0.qcow2' from current storage 'dirb' to target storage 'dira'",
    "create full clone of drive scsi1 (dirb:101/vm-101-disk-0.qcow2)",
    "drive mirror is starting for drive-scsi1",
    "mirror-scsi1: transferred 256.0 MiB of 1.0 GiB (25.00%) in 2s",
]
OFFLINE = [
    "copying volume 'zp:vm-101-disk-0' from current storage 'zp' to target storage 'dira'",
    "create full clone of drive scsi0 (zp:vm-101-disk-0)",
    "transferred 0.0 B of 1.0 GiB (0.00%)",
    "transferred 96.1 MiB of 1.0 GiB (9.38%)",
]


def test_a_log_says_what_moves_where() -> None:
    assert parse_copied_volume(LIVE) == ("dirb:101/vm-101-disk-0.qcow2", "dira")
    assert parse_copied_volume(["", "Number of files: 12 (reg: 3, dir: 9)"]) == ("", ""), (
        "those of containers say nothing"
    )


@pytest.mark.parametrize(("lines", "percent"), [(LIVE, 25), (OFFLINE, 9)])
def test_progress_of_both_ways_of_copying(lines: list[str], percent: int) -> None:
    progress = Progress()
    progress.feed(lines[:-1], 10.0)
    progress.feed(lines[-1:], 12.0)
    assert (progress.phase, progress.percent, progress.total) == (Phase.DISKS, percent, 2**30)
    assert progress.rate > 0
