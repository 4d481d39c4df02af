# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shutting down guests that cannot leave a node, and starting them again when the node is back.

All at a time: each takes as long as its operating system does. The journal keeps what has to be started again.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ...api.errors import ApiError, MaybeSent, MobilityError, Passing, TaskFailed
from ...api.session import Session
from ...model.cluster import Guest
from ...model.condition import Condition, guest_status
from ...planning.placement.plan import Fate
from ...work.engine import wait
from ...work.report import label_of
from ..locate import read_resources
from .book import Book
from .view import View

POLL = 3.0
SLACK = 60.0
"""Seconds beyond a guest's own time; the HA manager acts every 10 s."""
START = 240.0


@dataclass(slots=True)
class Stops:
    """:ivar waiting: vmid → clock by which it must have stopped. :ivar failed: vmid → why it has not."""

    session: Session
    book: Book
    view: View
    timeout: int = 180
    waiting: dict[int, float] = field(default_factory=dict)
    failed: dict[int, str] = field(default_factory=dict)
    _begun: bool = False

    @property
    def over(self) -> bool:
        return self._begun and not self.waiting

    def poll(self) -> None:
        if not self._begun:
            self._begin()
        self._look()

    def _begin(self) -> None:
        limit = self.session.clock.monotonic() + self.timeout + SLACK
        for stay in self.book.stays:
            guest = self.view.guest(stay.guest)
            if stay.fate is not Fate.STOP or guest is None or guest.node != stay.node or guest.vmid in self.waiting:
                continue
            known = self.book.stopped.get(guest.vmid, {}).get("state")
            if not guest.running and known != "stopping":
                # Somebody else has stopped it: starting it again is not ours to do.
                continue
            row = {"vmid": guest.vmid, "name": guest.name, "type": guest.type, "node": guest.node, "ha": guest.managed}
            self.book.note("stopping", row={**row, "state": "stopping"})
            try:
                power(self.session, guest, guest.managed, on=False, timeout=self.timeout)
            except Passing:
                raise
            except MobilityError as error:
                self.failed[guest.vmid] = error.message
                continue
            self.waiting[guest.vmid] = limit
        self._begun = True

    def _look(self) -> None:
        now = self.session.clock.monotonic()
        for vmid, limit in list(self.waiting.items()):
            row = self.book.stopped[vmid]
            status = status_of(self.session, row)
            if status == "stopped":
                del self.waiting[vmid]
                self.book.note("stopped", row={**row, "state": "stopped"})
            elif now >= limit:
                del self.waiting[vmid]
                self.failed[vmid] = f"it did not shut down within {self.timeout} s"


def start_again(session: Session, book: Book) -> list[dict[str, Any]]:
    """Start what a drain has stopped. Rows of the guests.

    :raises TaskFailed: some do not run.
    """
    now = {guest.vmid: guest.node for guest in read_resources(session).guests}
    rows = [{**row, "node": now.get(row["vmid"], row["node"])} for row in book.off]
    for row in rows:
        guest = Guest(row["vmid"], type=row["type"], node=row["node"], name=row["name"])
        if row["ha"] or status_of(session, row) != "running":
            power(session, guest, row["ha"], on=True)
    waiting = {row["vmid"]: row for row in rows}

    def look() -> bool:
        for vmid, row in list(waiting.items()):
            if status_of(session, row) == "running":
                del waiting[vmid]
                book.note("started", vmid=vmid)
        return not waiting

    if not wait(look, session.clock, session.clock.monotonic() + START, POLL):
        names = ", ".join(label_of(row) for row in waiting.values())
        raise TaskFailed(
            f"{names} was stopped earlier and did not start again within {START:.0f} s. See its latest task.",
            guests=sorted(waiting),
        )
    return [{**row, "state": "started"} for row in rows]


def power(session: Session, guest: Guest, managed: bool, *, on: bool, timeout: int = 180) -> None:
    """Ask for it; a guest under HA is asked for through the HA manager, which would undo anything else."""
    try:
        if managed:
            session.put(f"/cluster/ha/resources/{guest.sid}", {"state": "started" if on else "stopped"})
        elif on:
            session.post(f"{guest.path}/status/start")
        elif guest.condition is Condition.STRANDED:
            session.post(f"{guest.path}/status/stop")
        else:
            session.post(f"{guest.path}/status/shutdown", {"timeout": timeout})
    except MaybeSent:
        # What becomes of it is looked at anyhow.
        return


def status_of(session: Session, row: Mapping[str, Any]) -> str:
    """Return the status as :func:`guest_status` gives it, empty if it is unknown."""
    try:
        answer = session.get(f"/nodes/{row['node']}/{row['type']}/{row['vmid']}/status/current")
    except ApiError:
        return ""
    return guest_status(answer)
