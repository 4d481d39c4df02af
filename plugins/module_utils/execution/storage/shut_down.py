# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notes on this controller which guests a move of disks has shut down. Their tasks do not say who did that, and why."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress

from ...api import read, tasks
from ...api.errors import ApiError, MobilityError
from ...api.session import Session
from ...model.cluster import Guest, Resources
from ...model.record import REMINDER, RecordedGuest, WorkRecord
from ...work.record import Records
from .in_progress import KEPT, LATELY, STOP_TASKS

_PREFIX = "disks-of-"
_STARTS = ("vzstart", "qmstart")


def note_shutdown(session: Session, guest: Guest) -> None:
    """Note it before the shutdown. If that is not possible, the move goes on without a note."""
    _write(session, guest, (RecordedGuest(guest.vmid, guest.node),))


def note_start(session: Session, guest: Guest) -> None:
    """A note that stays does no harm: the task of the start outdates it."""
    _write(session, guest, ())


def _write(session: Session, guest: Guest, stopped: tuple[RecordedGuest, ...]) -> None:
    records, subject = Records(session, place="file"), f"{_PREFIX}{guest.vmid}"
    with suppress(MobilityError), records.acquire(REMINDER, subject, take_over=True, discard=True) as lease:
        lease.save(stopped=stopped)


def stopped_for_disks(session: Session, records: Iterable[WorkRecord], seen: Resources) -> Iterator[Guest]:
    """Return the noted guests that nobody has started since. What cannot be read is left out."""
    notes = (record for record in records if record.kind == REMINDER and record.subject.startswith(_PREFIX))
    for note in notes:
        for noted in note.stopped:
            guest = seen.guest(noted.vmid)
            with suppress(ApiError):
                if guest is not None and _is_off_since(session, guest, noted.node, note.updated):
                    yield guest


def _is_off_since(session: Session, guest: Guest, node: str, noted_at: int) -> bool:
    if read.is_running(session, guest):
        return False
    rows = tasks.listed(session, guest.node, vmid=guest.vmid, limit=KEPT)
    since = [row for row in rows if int(row["starttime"]) >= noted_at and not tasks.listed_status(row).bad]
    if any(row["type"] in _STARTS for row in since):
        return False
    if guest.node != node:
        # When a node fails, HA takes its stopped guests elsewhere too.
        return guest.managed
    return any(row["type"] in STOP_TASKS and int(row["starttime"]) <= noted_at + LATELY for row in since)
