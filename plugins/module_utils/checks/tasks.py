# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Running tasks: backups, moves and others that lock a guest."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from ..model.cluster.resources import Guest
from ..model.cluster.running import RunningTask
from ..model.cluster.task_types import label_of
from ..model.guests.guest_config import GuestConfig
from ..model.moves.move import MoveFacts
from ..model.state import ClusterState
from .finding import Finding, Kind, Severity
from .scope import Scope

RUNNING = Kind("task-running", Severity.BLOCK, "wait until the task has finished")
POWER = Kind("guest-in-transition", Severity.WARN, "wait until the task has finished, then run the check again")
BACKUP = Kind("backup-running", Severity.WARN, "wait until the backup has finished, or stop it")

_LOCKING = frozenset(
    {"vzdump", "clone", "move", "move_volume", "resize", "snapshot", "delsnapshot", "rollback", "restore", "create"}
    | {"destroy", "template", "igrate", "migrate"}
)
"""The tasks that lock a guest, by their types without the prefix: ``igrate`` is ``qmigrate``."""
_OF_GUESTS = ("qm", "vz", "ha")
_OTHERS = frozenset({"move_volume", "resize"})
_TEMPORARY = frozenset({"vzdump", "igrate", "migrate", "snapshot", "delsnapshot"})
"""Tasks that leave the guest as it was, so that its move can be planned while they run."""
_LOCKS_OF_A_BACKUP = {"qemu": ("backup",), "lxc": ("backup", "snapshot", "snapshot-delete")}
_SNAPSHOT_OF_A_BACKUP = "vzdump"


def _task_action(task: RunningTask) -> str:
    """Return the type of a task without its prefix ``qm``, ``vz`` or ``ha``."""
    return task.type[2:] if task.type.startswith(_OF_GUESTS) and task.type != "vzdump" else task.type


def describe_task(task: RunningTask, guest: Guest) -> str:
    """Describe a running task, such as ``a backup of 101 db is running on pve1``."""
    return f"{label_of(task.type)} of {guest.label} is running on {task.node}"


def lock_holder(tasks: Iterable[RunningTask], guest: Guest) -> RunningTask | None:
    """Return the task that holds the lock of a guest. A backup of several guests does not list them."""
    if not guest.lock:
        return None
    for task in tasks:
        is_of_guest = task.vmid == guest.vmid and _task_action(task) in _LOCKING
        is_backup_job = task.type == "vzdump" and task.vmid is None and task.node == guest.node
        if is_of_guest or (is_backup_job and guest.lock in _LOCKS_OF_A_BACKUP[guest.type]):
            return task
    return None


def _temporary_lock_holder(state: ClusterState, guest: Guest) -> RunningTask | None:
    """Return the backup, snapshot or move task that holds the guest's lock, or None."""
    config = state.config(guest.vmid)
    lock = guest.lock or (config.lock if config is not None else None)
    holder = lock_holder(state.tasks, replace(guest, lock=lock)) if lock else None
    return holder if holder is not None and _task_action(holder) in _TEMPORARY else None


def check_awaited_task(state: ClusterState, guest: Guest) -> Iterator[Finding]:
    """Report a task that the move of a guest will wait for."""
    temporary = (task for task in state.tasks_of(guest.vmid) if _task_action(task) in _TEMPORARY)
    task = _temporary_lock_holder(state, guest) or next(temporary, None)
    if task:
        yield RUNNING.found(
            f"{describe_task(task, guest)} (task {task.upid})",
            "the drain waits up to an hour for that task",
            severity=Severity.WARN,
            guest=guest.vmid,
            node=task.node,
            upid=task.upid,
        )


def after_temporary_tasks(state: ClusterState) -> ClusterState:
    """Return the cluster as it will be when the backups, snapshots and moves of single guests have ended."""
    if not any(_task_action(task) in _TEMPORARY for task in state.tasks):
        return state
    freed = {guest.vmid for guest in state.guests if _temporary_lock_holder(state, guest)}
    guests = tuple(_guest_after_task(guest) if guest.vmid in freed else guest for guest in state.guests)
    configs = tuple(_config_after_task(row) if row.vmid in freed else row for row in state.guest_configs)
    tasks = tuple(task for task in state.tasks if task.vmid is None or _task_action(task) not in _TEMPORARY)
    return replace(state, guests=guests, guest_configs=configs, tasks=tasks)


def _guest_after_task(guest: Guest) -> Guest:
    """Return the guest as it will be when the task that locks it has ended.

    A VM that is off has a paused process during its backup.
    """
    started_for_backup = guest.lock == "backup" and guest.status == "prelaunch"
    return replace(guest, lock=None, status="stopped" if started_for_backup else guest.status)


def _config_after_task(config: GuestConfig) -> GuestConfig:
    """Return the configuration as it will be when the task that locks it has ended.

    A container has a snapshot during its backup.
    """
    if config.type == "lxc":
        config = config.without_snapshot(_SNAPSHOT_OF_A_BACKUP)
    return replace(config, lock=None)


def check_guest_tasks(move: MoveFacts) -> Iterator[Finding]:
    """Report running tasks of the guest, except consoles."""
    guest = move.guest
    for task in move.state.tasks_of(guest.vmid):
        if task.node != guest.node or not (task.type.startswith(_OF_GUESTS) or task.type in _OTHERS):
            continue
        kind = RUNNING if _task_action(task) in _LOCKING else POWER
        yield kind.found(
            describe_task(task, guest),
            node=task.node,
            upid=task.upid,
            type=task.type,
            user=task.user,
            start=task.start,
        )


def check_running_backups(scope: Scope) -> Iterator[Finding]:
    """Report running backups of several guests.

    The task does not list the guests.
    """
    for task in scope.state.tasks:
        if task.type == "vzdump" and task.vmid is None and (scope.only_nodes is None or task.node in scope.only_nodes):
            yield BACKUP.found(
                f"a backup of several guests is running on {task.node}",
                node=task.node,
                upid=task.upid,
                start=task.start,
            )
