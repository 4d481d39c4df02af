# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Locks: held by running or interrupted tasks (docs/proxmox-ve.md §10)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from ..model.cluster.resources import Guest
from ..model.cluster.running import RunningTask
from ..model.moves.move import MoveFacts
from .finding import Finding, Kind, Severity
from .tasks import describe_task, lock_holder

LOCKED = Kind("guest-locked", Severity.BLOCK)

_MEANINGS = {
    "backup": "it is being backed up",
    "clone": "it is being cloned",
    "create": "it is being created",
    "destroyed": "it was being destroyed",
    "disk": "one of its disks is being moved or resized",
    "migrate": "it is being migrated",
    "mounted": "its file systems are mounted on the node",
    "rollback": "it is being rolled back to a snapshot",
    "snapshot": "a snapshot of it is being created",
    "snapshot-delete": "a snapshot of it is being deleted",
    "suspended": "it is hibernated",
    "suspending": "it is being hibernated",
}


def check_guest_lock(move: MoveFacts) -> Iterator[Finding]:
    """Report that the guest is locked.

    The configuration, if it was read, is newer than the list of guests.
    """
    guest, config = move.guest, move.config
    lock = config.lock if config is not None else guest.lock
    if lock:
        meaning = _MEANINGS.get(lock)
        if replace(guest, lock=lock).maybe_moved_away:
            meaning = "it is being migrated, or has migrated to another cluster"
        explanation = f": {meaning}" if meaning else ""
        yield LOCKED.found(
            f"{guest.label} on {guest.node} is locked ({lock}{explanation})",
            lock_remedy(guest, lock, lock_holder(move.state.tasks, replace(guest, lock=lock))),
            node=guest.node,
            lock=lock,
        )


def lock_remedy(guest: Guest, lock: str, holder: RunningTask | None = None) -> str:
    """Return how to remove a lock.

    :param holder: the task that holds it, if one is known.
    """
    if holder is not None:
        return f"{describe_task(holder, guest)}, so wait until that has finished (task {holder.upid})"
    if lock == "suspended":
        return "resume it, or shut it down cleanly, before the migration"
    if lock == "mounted":
        return f"pct unmount {guest.vmid} on {guest.node}"
    return f"wait until the task that holds the lock has finished, or {stale_lock_remedy(guest, lock)}"


def stale_lock_remedy(guest: Guest, lock: str, *, is_local: bool = False) -> str:
    """Return what to do about a lock that no task holds.

    The lock is all that keeps the source of a move to another cluster from starting.

    :param is_local: whether the guest's last migration is known to have been within this cluster.
    """
    unlock = f"{'qm' if guest.type == 'qemu' else 'pct'} unlock {guest.vmid} on {guest.node}"
    if is_local or lock != "migrate" or guest.status == "running" or guest.managed:
        return f"remove a stale lock: {unlock}"
    return (
        "find out whether it lives in another cluster now. If so, it would run twice once unlocked: leave this copy,"
        f" or delete it with remote_migrate and delete=true. Only otherwise: {unlock}"
    )
