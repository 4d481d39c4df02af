# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notes the guests that work has not started or brought back because they may be others, so ``status`` names them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...api.errors import MobilityError
from ...checks.condition import unsure_guest_finding
from ...checks.finding import Finding
from ...model.cluster.resources import Resources
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER, RecordedGuest, WorkRecord, merge_recorded_guests
from ...work.record import Records
from ..locate import read_resources

VALID_S = 30 * 86400
"""Seconds after which a noted guest that nobody has started or brought back is taken to be where it belongs."""


def note_unsure(records: Records, debts: WorkRecord) -> list[str]:
    """Add the guests of ``debts`` to the note, and forget those that are settled. Return warnings."""
    if not debts.away and not debts.stopped:
        return []
    try:
        with records.acquire(REMINDER, NoteKind.GUESTS_UNSURE.subject(), take_over=True, discard=True) as lease:
            away, stopped = _unsettled_debts(lease.record, read_resources(records.session), records.now())
            lease.save(
                step="guests may be others than were recorded",
                away=merge_recorded_guests(debts.away, away),
                stopped=merge_recorded_guests(debts.stopped, stopped),
            )
    except MobilityError as error:
        return [f"status will not name these guests, because that could not be noted: {error.message}"]
    return []


def still_unsure(records: Iterable[WorkRecord], seen: Resources, now: int) -> Iterator[Finding]:
    """Yield a finding for each noted guest that is still off, or not back on its node."""
    for note in NoteKind.GUESTS_UNSURE.among(records):
        away, stopped = _unsettled_debts(note, seen, now)
        homes = {debt.vmid: debt.node for debt in away}
        off = {debt.vmid for debt in stopped}
        for guest in filter(None, map(seen.guest, sorted(off | homes.keys()))):
            yield unsure_guest_finding(guest, off=guest.vmid in off, home=homes.get(guest.vmid, ""))


def _unsettled_debts(note: WorkRecord, seen: Resources, now: int) -> tuple[list[RecordedGuest], list[RecordedGuest]]:
    """Return the guests that are still away, and those that are still off."""
    if now - note.updated > VALID_S:
        return [], []
    away = [debt for debt in note.away if (guest := seen.guest(debt.vmid)) and guest.node != debt.node]
    stopped = [debt for debt in note.stopped if (guest := seen.guest(debt.vmid)) and not guest.running]
    return away, stopped
