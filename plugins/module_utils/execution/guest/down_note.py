# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notes the guests that were down at the end of a run, so that ``status`` names them until they run again."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from ...api.errors import MobilityError
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest, Resources
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER, RecordedGuest, WorkRecord, merge_recorded_guests
from ...model.verdicts.final_state import PAUSED_ON_REQUEST, GuestEnd
from ...work.record import Records
from ..locate import read_resources


def note_failed_guests(records: Records, ends: Iterable[GuestEnd]) -> list[str]:
    """Note the guests that have failed, and forget those that have run since. Return warnings."""
    failed = [RecordedGuest(end.guest.vmid, end.guest.node) for end in ends if end.may_be_down]
    return note_guests(records, NoteKind.GUESTS_DOWN, failed, "guests have failed after their migration")


def note_guests(records: Records, kind: NoteKind, entries: Sequence[RecordedGuest], step: str) -> list[str]:
    """Add guests that are down to a note, and drop those that have run since. Return warnings."""
    if not entries:
        return []
    session = records.session
    try:
        with records.acquire(REMINDER, kind.subject(), take_over=True, discard=True) as lease:
            earlier = not_working(lease.previous, read_resources(session)) if lease.previous else ()
            kept = [entry for _guest, entry in earlier]
            lease.save(step=step, stopped=merge_recorded_guests(entries, kept))
    except MobilityError as error:
        return [f"status will not name the guests that have failed, because that could not be noted: {error.message}"]
    return []


def not_working(note: WorkRecord, seen: Resources) -> Iterator[tuple[Guest, RecordedGuest]]:
    """Yield the guests of such a note that neither run nor are paused on request, each with its entry."""
    for entry in note.stopped:
        guest = seen.guest(entry.vmid)
        if guest and guest.condition is not Condition.RUNNING and guest.status not in PAUSED_ON_REQUEST:
            yield guest, entry
