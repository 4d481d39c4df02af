# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notes the guests that were down at the end of a run, so that ``status`` names them until they run again."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...api import read
from ...api.errors import ApiError, MobilityError
from ...api.session import Session
from ...api.task_list import (
    STARTS,
    STOPS,
    guest_history,
)
from ...common.ignoring import ignoring
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest, Resources
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER, RecordedGuest, WorkRecord, merge_recorded_guests
from ...model.verdicts.final_state import PAUSED_ON_REQUEST, GuestEnd
from ...work.record import Records
from ..locate import read_resources

_BY_HAND = (*STARTS, *STOPS, "qmresume")


def note_failed_guests(records: Records, ends: Iterable[GuestEnd]) -> list[str]:
    """Note the guests that have failed, and forget those that have run since. Return warnings."""
    failed = [RecordedGuest(end.guest.vmid, end.guest.node) for end in ends if end.may_be_down]
    if not failed:
        return []
    session = records.session
    try:
        with records.acquire(REMINDER, NoteKind.GUESTS_DOWN.subject(), take_over=True, discard=True) as lease:
            earlier = still_down(session, [lease.previous] if lease.previous else [], read_resources(session))
            kept = [RecordedGuest(guest.vmid, guest.node) for guest in earlier]
            lease.save(step="guests have failed after their migration", stopped=merge_recorded_guests(failed, kept))
    except MobilityError as error:
        return [f"status will not name the guests that have failed, because that could not be noted: {error.message}"]
    return []


def still_down(session: Session, records: Iterable[WorkRecord], seen: Resources) -> Iterator[Guest]:
    """Yield the noted guests that do not run, unless somebody has started or stopped them since."""
    for note in NoteKind.GUESTS_DOWN.among(records):
        for guest in filter(None, (seen.guest(item.vmid) for item in note.stopped)):
            works = guest.condition is Condition.RUNNING or guest.status in PAUSED_ON_REQUEST
            if not works and (guest.running or not _was_started(session, guest, note.updated)):
                yield guest


def _was_started(session: Session, guest: Guest, since: int) -> bool:
    """Return whether a guest runs, or was started, stopped or resumed since a Unix time."""
    if guest.condition is not Condition.UNKNOWN:
        with ignoring(ApiError):
            by_hand = guest_history(session, guest.vmid, guest.node).of_type(*_BY_HAND).after(since).succeeded()
            return bool(by_hand) or read.is_running(session, guest)
    return False
