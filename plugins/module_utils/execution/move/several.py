# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate`` for several guests: a few at a time, and one that fails does not stop the others."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any

from ...api.errors import MobilityError, TaskFailed, TimedOut, TransientError
from ...api.session import Session
from ...checks.partners import PARTNER_STUCK
from ...model.grouped import grouped
from ...work.engine import Group, drive
from ...work.report import Report, Row
from ..locate import read_resources
from . import outcome
from .follow import POLL, Follower
from .migrate import run
from .moving import Moving
from .prepare import Around
from .request import MoveRequest


@dataclass(slots=True)
class SeveralMoves:
    """See :class:`Work`.

    :ivar queue: guests whose moves have not started. :ivar later: those whose HA partners are moving, which the HA
        manager takes along. :ivar found: the result for each guest.
    """

    session: Session
    request: MoveRequest
    report: Report
    parallel: int
    queue: list[str]
    check: bool
    later: list[str] = field(default_factory=list)
    found: dict[str, dict[str, Any]] = field(default_factory=dict)
    group: Group[str, Follower] = field(init=False)
    _ended: list[Row] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.group = Group(self.session.clock)

    @property
    def over(self) -> bool:
        return not self.queue and not self.group.items

    def pause(self) -> float:
        return self.group.pause(POLL)

    def rows(self) -> list[Row]:
        return [*self._ended, *self.group.rows()]

    def poll(self) -> None:
        for guest, follower, error in self.group.poll():
            self.end(guest, follower, outcome.lost(follower, error) if isinstance(error, TransientError) else error)
            self.queue, self.later = self.later + self.queue, []
        while self.queue and len(self.group.items) < self.parallel:
            self.start(self.queue[0])
            del self.queue[0]

    def start(self, guest: str) -> None:
        try:
            request = replace(self.request, guest=guest)
            around = self._around()
            self.found[guest] = run(self.session, request, self.report, check=self.check, wait=False, around=around)
        except MobilityError as error:
            if self.group.items and any(row["id"] == PARTNER_STUCK.id for row in error.details.get("findings", ())):
                self.later.append(guest)
                return
            self.report.say(f"  {guest}  was not moved: {error.message}", "red")
            self.fail(guest, error)
            return
        handle = self.found[guest].pop("follow", None)
        if handle is not None:
            self.group.add(guest, Follower(self.session, Moving.from_dict(handle)))

    def _around(self) -> Around:
        """Return the guests as listed, and those on their way, which need memory on their targets."""
        seen = read_resources(self.session)
        moves = [row for row in self.found.values() if row["changed"] and not row.get("failed")]
        going = {(row["target"], row["guest"]["vmid"]) for row in moves}
        arriving = grouped(going - {(guest.node, guest.vmid) for guest in seen.guests})
        return Around(None, seen, {node: frozenset(vmids) for node, vmids in arriving.items()})

    def end(self, guest: str, follower: Follower, error: MobilityError | None) -> None:
        row = follower.rows()[0]
        if error is None:
            self.found[guest] |= outcome.moved(follower)
        else:
            self.fail(guest, error)
            row = {**row, "state": "failed", "msg": error.message}
        self._ended.append(row)

    def fail(self, guest: str, error: MobilityError) -> None:
        before = {"changed": False, "moved": False, **self.found.get(guest, {})}
        now = {"node": error.details["node"]} if "node" in error.details else {}
        self.found[guest] = before | now | _failed(error)


def _failed(error: MobilityError) -> dict[str, Any]:
    return {"failed": True, "msg": error.message, "failure": error.failure()}


def migrate_all(
    session: Session, request: MoveRequest, report: Report, guests: list[str], parallel: int, check: bool
) -> dict[str, Any]:
    """Return the module's result, also if some guests were not moved: it has the result for each."""
    moves = SeveralMoves(session, request, report, parallel=parallel, queue=list(guests), check=check)
    until = session.clock.monotonic() + request.timeout if request.timeout else None
    if not drive(moves, session.clock, until, report):
        for guest, follower in moves.group.items.items():
            try:
                outcome.out_of_time(follower, request.timeout, request.on_timeout == "cancel")
                moves.end(guest, follower, None)
            except TimedOut as error:
                moves.end(guest, follower, error)
        for guest in moves.queue + moves.later:
            moves.fail(
                guest, TimedOut(f"{guest} was not moved, because the time limit was reached. Run this again to resume.")
            )
    rows = [{"name": guest, **moves.found[guest]} for guest in guests]
    nodes = {row["name"]: row["diff"] for row in rows if not row.get("failed")}
    result = {
        "changed": any(row["changed"] for row in rows),
        "diff": {side: {name: row[side]["node"] for name, row in nodes.items()} for side in ("before", "after")},
        "guests": rows,
        "findings": [finding for row in rows for finding in row.get("findings", ())],
        "warnings": [text for row in rows for text in row.get("warnings", ())],
    }
    failed = [row for row in rows if row.get("failed")]
    if failed:
        first = failed[0]["msg"]
        result |= _failed(TaskFailed(f"{len(failed)} of {len(rows)} guests did not move: {first}"))
    return result
