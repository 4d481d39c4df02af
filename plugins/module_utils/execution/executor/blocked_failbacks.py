# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ends the loop in which HA migrates a VM to a node that still has its old cloud-init volume."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from ...api.errors import ApiError, Blocked, TaskFailed
from ...api.session import Session
from ...checks.media import disposable_on_target
from ...common.ignoring import ignoring
from ...model.cluster.move_failure import CLOUDINIT, find_symptom
from ...model.moves.move import MoveFacts
from ...planning.placement.moves import MoveBuilder
from ...planning.placement.options import Options
from ...work.report import Report
from ..locate import find_node, read_resources
from ..move.follow import MoveFollower
from ..move.handle import MoveHandle
from ..move.old_cloudinit import free_old_cloudinit
from ..move.prepare import snapshot_for_moves
from ..move.request import MoveRequest

ATTEMPTS = 3
"""The most failed attempts of HA after which the next one is awaited."""


@dataclass(slots=True, kw_only=True)
class BlockedFailbacks:
    """The migrations of HA that a run has adopted, and that have failed on an old cloud-init volume."""

    session: Session
    request: MoveRequest
    report: Report
    before_write: Callable[[], None]
    _failed_tasks: dict[int, set[str]] = field(default_factory=dict)

    def clear_way(self, follower: MoveFollower) -> bool:
        """Delete the volume on which an attempt has failed, and return whether the next attempt is to be awaited."""
        moving = follower.moving
        if not (moving.ha and moving.adopted) or moving.task is None or self.request.preflight == "skip":
            return False
        symptom = find_symptom(follower.lines)
        if symptom is None or symptom.kind != CLOUDINIT:
            return False
        failed_tasks = self._failed_tasks.setdefault(moving.vmid, set())
        if moving.task in failed_tasks:
            # Until HA starts its next attempt, the last one is adopted again.
            return True
        if len(failed_tasks) == ATTEMPTS:
            return False
        move = self._read_move(moving)
        if move is None:
            return False
        if disposable_on_target(move):
            self.before_write()
            # If the next attempt fails too, that is the next chance.
            with ignoring(ApiError, Blocked, TaskFailed):
                free_old_cloudinit(self.session, move, self.report)
        elif _may_be_in_the_way(move, symptom.subject):
            return False
        failed_tasks.add(moving.task)
        return True

    def _read_move(self, moving: MoveHandle) -> MoveFacts | None:
        """Return the facts of the migration; None if its guest no longer exists."""
        seen = read_resources(self.session)
        guest = seen.guest(moving.vmid)
        if guest is None:
            return None
        state = snapshot_for_moves(self.session, seen, {guest.vmid}, [moving.target], timed=False)
        return MoveBuilder(state, Options()).move(guest, find_node(seen, moving.target))


def _may_be_in_the_way(move: MoveFacts, volid: str) -> bool:
    """Return whether the target may still have the old volume. Somebody else may have deleted it."""
    target = move.target.name
    if move.guest.node == target:
        return False
    return bool(move.state.seen_on(target, volid)) or not move.state.knows("storages.volumes", target)
