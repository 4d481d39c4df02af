# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What runs at the moment: QEMU processes and tasks."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ...common.names import NodeName, TaskId, TaskSubject, UserName


@dataclass(frozen=True, slots=True)
class RunningVm:
    """A VM's process. ``machine`` and ``qemu`` are those that it was started with, which a move keeps."""

    vmid: int
    node: NodeName
    machine: str | None = None
    qemu: str | None = None
    status: str | None = None


@dataclass(frozen=True, slots=True)
class RunningTask:
    """A task that has not ended.

    :ivar id: mostly the VMID of a guest.
    :ivar start: the Unix time at which the task started, by the clock of its node.
    """

    upid: TaskId
    node: NodeName
    type: str = ""
    id: TaskSubject = ""
    user: UserName = ""
    start: int = 0

    @property
    def vmid(self) -> int | None:
        return int(self.id) if self.id.isdigit() else None


def parse_running_vm(node: str, row: Mapping[str, Any]) -> RunningVm | None:
    """Read a row of ``GET /nodes/{node}/qemu?full=1``. None if the VM does not run."""
    if row.get("status") != "running":
        return None
    machine, qemu = row.get("running-machine"), row.get("running-qemu")
    return RunningVm(
        int(row["vmid"]),
        node=node,
        machine=machine,
        qemu=None if qemu == "unknown" else qemu,
        status=row.get("qmpstatus"),
    )
