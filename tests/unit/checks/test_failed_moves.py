# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Causes that an earlier move has shown."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.move_failure import (
    FailedMove,
    Symptom,
    find_symptom,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import MoveFacts

from .fixtures import Fixture
from .made import move


def after(kind: str, vmid: int = 104, source: str = "pve1", target: str = "pve2") -> MoveFacts:
    failed = FailedMove(upid="UPID:pve1", vmid=vmid, source=source, target=target, symptom=Symptom(kind, "x"))
    return move(state={"failed_moves": (failed,)})


FIXTURES = [
    Fixture(
        "move-failed-before", lambda: after("root-key", 7, target="pve3"), lambda: after("root-key", source="pve3")
    ),
    Fixture("move-failed-before", lambda: after("host-key", 7), lambda: after("host-key", target="pve3")),
    Fixture("move-failed-before", lambda: after("lvm-mapping"), lambda: after("lvm-mapping", 7)),
]


@pytest.mark.parametrize(
    "lines",
    [
        ["ERROR: migration aborted"],
        ["can't activate LV '/dev/a/b': create ioctl on a;reboot LVM-1 failed: Device or resource busy"],
        ["volume 'tank/vm-104-disk-0' already exists", "storage migration for 'tank:vm-104-disk-0' to storage 'tank'"],
    ],
    ids=["no cause", "a name for the shell", "a disk with data"],
)
def test_what_gets_no_command(lines: list[str]) -> None:
    assert find_symptom(lines) is None


def test_a_cloud_init_volume_is_in_the_way_on_the_storage_of_the_target() -> None:
    lines = [
        "volume 'fast/vm-104-cloudinit' already exists",
        "ERROR: storage migration for 'tank:vm-104-cloudinit' to storage 'fast' failed",
    ]
    assert find_symptom(lines) == Symptom("cloudinit", "fast:vm-104-cloudinit")
