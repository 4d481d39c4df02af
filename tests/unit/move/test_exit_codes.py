# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A command that fails is explained by what it printed, not by its exit code."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.tasks import failure_cause

STEP = "storage migration for 'tank:vm-100-disk-0' to storage 'tank' failed - "
FAILED = f"{STEP}command 'set -o pipefail && pvesm export tank:vm-100-disk-0 zfs - | ssh pve2' failed: exit code 1"
BEFORE = [
    "starting migration of VM 100 to node 'pve2' (192.0.2.12)",
    "perl: warning: Setting locale failed.",
    "copying local disk images",
]
AFTER = [
    "command 'zfs send -Rpv -- tank/vm-100-disk-0@__migration__' failed: got signal 13",
    "cannot receive: failed to read from stream",
    "send/receive failed, cleaning up snapshot(s)..",
    f"ERROR: {FAILED}",
    "aborting phase 1 - cleanup resources",
    f"ERROR: migration aborted (duration 00:00:01): {FAILED}",
    "TASK ERROR: migration aborted",
]


@pytest.mark.parametrize(
    "said",
    [
        "cannot send tank/vm-100-disk-0@__migration__: encrypted dataset may not be sent with properties",
        "cannot receive new filesystem stream: out of space",
        "volume 'tank/vm-100-cloudinit' already exists",
        "dd: error writing '/dev/pve/vm-100-disk-0': No space left on device",
        "kvm: total memory for NUMA nodes (0x40000000) should equal RAM size (0x80000000)",
        "Host key verification failed.",
        "pool I/O is currently suspended",
    ],
)
def test_the_line_before_the_exit_code_is_the_cause(said: str) -> None:
    assert failure_cause([*BEFORE, said, "12+0 records in", *AFTER], "migration aborted") == STEP + said


def test_a_silent_command_keeps_its_exit_code() -> None:
    assert failure_cause([*BEFORE, *AFTER], "migration aborted") == FAILED


def test_a_disk_move_is_explained_too() -> None:
    status = "storage migration failed: copy failed: command '/usr/bin/qemu-img convert a b' failed: exit code 1"
    lines = ["transferred 0.0 B of 1.0 GiB (0.00%)", "qemu-img: output file is smaller than input file"]
    assert (
        failure_cause([*lines, f"TASK ERROR: {status}"], status) == f"storage migration failed: copy failed: {lines[1]}"
    )
