# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Running tasks: backups, moves and others that lock a guest."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.move import MoveFacts
from .finding import Finding, Kind, Severity
from .scope import Scope

RUNNING = Kind("task-running", Severity.BLOCK, "wait until the task has finished")
POWER = Kind("guest-in-transition", Severity.WARN, "wait until the task has finished, then run the check again")
BACKUP = Kind("backup-running", Severity.WARN, "wait until the backup has finished, or stop it")

_LABELS = {
    "vzdump": "a backup",
    "clone": "a clone",
    "move": "a disk move",
    "move_volume": "a volume move",
    "resize": "a disk resize",
    "snapshot": "a snapshot",
    "delsnapshot": "the deletion of a snapshot",
    "rollback": "a rollback",
    "restore": "a restore",
    "create": "the creation",
    "destroy": "the destruction",
    "template": "the template conversion",
    "igrate": "a move",
    "migrate": "a move",
}
_OF_GUESTS = ("qm", "vz", "ha")
_OTHERS = frozenset({"move_volume", "resize"})


def guest_tasks(move: MoveFacts) -> Iterator[Finding]:
    """Report running tasks of the guest, except consoles."""
    guest = move.guest
    for task in move.state.tasks_of(guest.vmid):
        if task.node != guest.node or not (task.type.startswith(_OF_GUESTS) or task.type in _OTHERS):
            continue
        deed = task.type[2:] if task.type.startswith(_OF_GUESTS) and task.type != "vzdump" else task.type
        kind = RUNNING if deed in _LABELS else POWER
        yield kind.found(
            f"{_LABELS.get(deed, f'task {task.type}')} of {guest.label} is running on {task.node}",
            node=task.node,
            upid=task.upid,
            type=task.type,
            user=task.user,
            start=task.start,
        )


def backups(scope: Scope) -> Iterator[Finding]:
    """Report backups of several guests. The task does not list the guests."""
    for task in scope.state.tasks:
        if task.type == "vzdump" and task.vmid is None and (scope.only_nodes is None or task.node in scope.only_nodes):
            yield BACKUP.found(
                f"a backup of several guests is running on {task.node}",
                node=task.node,
                upid=task.upid,
                start=task.start,
            )
