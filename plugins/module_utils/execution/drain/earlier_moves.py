# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The progress of the moves for which a drain waits, such as those of its interrupted run."""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass, field

from ...api.clock import Clock
from ...api.errors import MobilityError, TimedOut
from ...api.session import Session
from ...api.upid import Upid
from ...model.cluster import Guest
from ...work.engine import wait
from ...work.report import Row
from ..move.follow import Follower
from ..move.in_progress import find_move, ha_if_busy
from ..move.verdict import MoveState

POLL = 2.0


@dataclass(slots=True)
class EarlierMoves:
    """Only looks. The drain judges the guests itself when their moves have ended."""

    session: Session
    _followers: dict[int, Follower] = field(default_factory=dict)

    def rows(self, tasks: Collection[str], guests: Callable[[], Collection[Guest]]) -> list[Row]:
        """Return a row for each move that is in progress or has just succeeded. :param tasks: their UPIDs."""
        new = {int(Upid.parse(task).id) for task in tasks} - self._followers.keys()
        for guest in (guest for guest in guests() if guest.vmid in new) if new else ():
            with suppress(MobilityError):
                if (moving := find_move(self.session, guest, ha_if_busy(self.session, guest))[1]) and moving.target:
                    self._followers[guest.vmid] = Follower(self.session, moving, cancels=False)
        rows: list[Row] = []
        for follower in self._followers.values():
            with suppress(MobilityError):
                if follower.verdict.state is MoveState.GOING and follower.observe().state is not MoveState.FAILED:
                    rows += follower.rows()
        return rows


def await_earlier_moves(clock: Clock, have_ended: Callable[[], bool], timeout: float) -> None:
    """:param timeout: of the whole run, 0 for none. :raises TimedOut: they go on for longer."""
    until = clock.monotonic() + timeout if timeout else None
    if not wait(have_ended, clock, until, POLL, "moves in progress"):
        raise TimedOut(
            f"Moves that were already in progress did not end within {timeout:g} s, so no other was started. Look at"
            " the tasks and at ha-manager status, and run this again."
        )
