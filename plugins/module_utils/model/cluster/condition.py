# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a guest is doing, and what that means for a move, a drain and a restart of its node.

Only this module decides that.

``status/current`` calls every VM ``running`` that has a process; what its QEMU is doing is in ``qmpstatus``. The list
of resources has that word in ``status``, up to ten seconds late.
"""

from __future__ import annotations

import enum
from collections.abc import Mapping
from typing import Any

IO_ERROR = "io-error"
"""The status of a VM that QEMU has halted because a disk was full or has failed."""
AT_REST = frozenset({"stopped", "unknown"})
"""Statuses of guests without a process. All others use memory, can only move live, and have to leave their node before
it restarts."""


class Condition(enum.Enum):
    """The run state of a guest, as far as it matters for moves and restarts.

    A guest that is up and not ``RUNNING`` cannot be shut down: its memory is lost when it stops.
    """

    RUNNING = "running"
    """The guest works. It moves live, and can be shut down if it cannot move."""
    PAUSED = "paused"
    """The VM is paused. It moves live and stays paused. A stop, and so a restart of its node, loses its memory."""
    STRANDED = "down"
    """The VM's QEMU waits for a migration whose source has died. It does no work and holds no memory worth keeping;
    a migration of it hangs. A stop and a start repair it."""
    HIBERNATED = "hibernated"
    """The VM's memory is on a disk. The VM survives a restart of its node, but cannot move until it is resumed."""
    STOPPED = "stopped"
    """The guest is off. It moves offline, and can stay on its node while that restarts."""
    UNKNOWN = "unknown"
    """The state of the guest is unknown. Never treat it as stopped."""


_BY_STATUS = {
    "running": Condition.RUNNING,
    "inmigrate": Condition.STRANDED,
    "stopped": Condition.STOPPED,
    "unknown": Condition.UNKNOWN,
}


def guest_condition(status: str, lock: str | None = None) -> Condition:
    """Return the condition of a guest with this status and lock.

    :param status: the guest's status, as :func:`guest_status` and the list of resources give it.
    """
    if lock == "suspended" and status in AT_REST:
        return Condition.HIBERNATED
    return _BY_STATUS.get(status, Condition.PAUSED)


def guest_status(current: Mapping[str, Any]) -> str:
    """Return the status of ``status/current`` in the words of the list of resources."""
    return str(current.get("qmpstatus") or current.get("status") or "unknown")
