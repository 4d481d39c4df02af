# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Deprecated uses of handles: that of ``migrate`` given to ``migrate``, and that of ``move_disk`` to ``follow``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ..api.errors import TransientError
from ..execution.guest.closing import run_with_closing_look
from ..execution.move import outcome
from ..execution.move.attach import attach
from ..execution.move.follow import MoveFollower
from ..execution.move.handle import MoveHandle
from ..model.verdicts.final_state import GuestStart
from ..surface import Call
from ..work.engine import poll_until_over
from ..work.report import Report


def await_move(call: Call) -> dict[str, Any]:
    """Return the result of ``migrate`` for the move in its option ``follow``. Nothing is started."""
    moving, timeout = MoveHandle.from_dict(call.params["follow"]), call.params["timeout"]
    result = {name: getattr(moving, name) for name in ("source", "target", "mode", "ha", "task", "adopted")}
    result |= {"changed": True, "moved": False, "node": moving.source, "findings": []}
    result["guest"] = {"vmid": moving.vmid, "type": moving.type, "name": moving.name}
    if call.check or not call.params["wait"]:
        return result | {"follow": moving.as_dict()}
    follower, on_timeout = MoveFollower(call.session, moving), call.params["on_timeout"]
    start = GuestStart(moving.guest, moving.ran, (moving.target,))
    return run_with_closing_look(
        call.session, start, lambda: result | _follow_to_end(follower, timeout, on_timeout, call.report)
    )


def _follow_to_end(follower: MoveFollower, timeout: float, on_timeout: str, report: Report) -> dict[str, Any]:
    """Follow a move until it ends, and return the values that it adds to the result.

    :raises MobilityError: the move has failed, or its end was not seen.
    """
    deadline = follower.moving.asked_at + timeout if timeout else None
    try:
        if not poll_until_over(follower, follower.session.clock, deadline, report):
            outcome.handle_timeout(follower, timeout, on_timeout == "cancel")
    except TransientError as silence:
        raise outcome.lost_contact_error(follower, silence) from None
    return outcome.success_values(follower)


def attach_with_disks(call: Call) -> dict[str, Any]:
    """Return the result of ``follow``. A disk is followed by its task, and reported among the guests."""
    params = call.params
    guests = list(params["guests"] or ())
    upids = list(params["tasks"] or ())
    disks = {}
    for place, item in enumerate(guests):
        if isinstance(item, Mapping) and item.get("work") == "disks":
            guests[place] = item.get("vmid")
            if item.get("moving") and item["moving"][0].get("task"):
                disks[place] = {**item["moving"][0], "ha": False, "follow": item}
    others = [item for place, item in enumerate(guests) if place not in disks]
    followed = [*upids, *(row["task"] for row in disks.values())]
    result = attach(call.session, others, followed, call.report, wait=params["wait"], seconds=params.get("for_seconds"))
    for place, row in disks.items():
        task = result["tasks"].pop(len(upids))
        what = {"running": "is still migrating", "done": "migrated", "failed": "did not migrate"}[task["state"]]
        summary = f"{row['disk']} of {row['vmid']} {what} from {row['source']} to {row['target']}"
        failure = {"failure": {"kind": "task_failed", "task": row["task"]}} if task["state"] == "failed" else {}
        result["guests"].insert(place, {**row, **task, **failure, "summary": summary})
    return result
