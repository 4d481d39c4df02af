# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How long a guest was down for a move whose shutdown and start are tasks of their own."""

from __future__ import annotations

from ...api.errors import ApiError
from ...api.session import Session
from ...api.task_list import (
    newest_tasks,
)
from ...api.upid import Upid
from ...common.ignoring import ignoring
from ...model.moves.move import Mode
from .handle import MoveHandle


def restart_outage_s(session: Session, moving: MoveHandle) -> float:
    """Return the seconds for which a VM, or a container under HA, was down for its move.

    They count from the shutdown to the start. The value is 0 for other moves, and if the tasks cannot be seen.

    It is stopped, moved and started in three tasks, so the log of the move shows only the shortest part.
    """
    is_one_task = moving.type == "lxc" and not moving.ha
    if moving.mode != Mode.RESTART.value or is_one_task or not moving.task:
        return 0.0
    moved = Upid.parse(moving.task).start
    with ignoring(ApiError):
        on_source = newest_tasks(session, moving.source).of_guest(moving.vmid)
        on_target = newest_tasks(session, moving.target).of_guest(moving.vmid)
        down_at = [task.start for task in on_source.of_type("vzshutdown", "qmshutdown") if task.start <= moved]
        up_at = [task.end or task.start for task in on_target.of_type("vzstart", "qmstart").since(moved)]
        if down_at and up_at:
            return float(min(up_at) - max(down_at))
    return 0.0
