# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps what abandoned work could not give back in a note, so that ``status`` names it for as long as it is so."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from ...api.errors import MobilityError
from ...checks.finding import Finding
from ...checks.left_behind import LEFT_BEHIND
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER, WorkRecord
from ...planning.loans.loan import Loan, loans_of
from ...work.record import Records
from .give_back import still_owed

_UNPROVEN = "the nodes that the work has left out of service are healthy"


def noted_loans(records: Iterable[WorkRecord]) -> list[Loan]:
    return [loan for note in NoteKind.BORROWED.among(records) for loan in loans_of(note)]


def hand_over(records: Records, loans: Sequence[Loan] = ()) -> list[str]:
    """Add loans to the note, and drop those that are no longer in force. Return a warning if that fails."""
    try:
        before = noted_loans(records.session.retry(records.all))
        earlier = [loan for item in still_owed(records, before, asks_ceph=True) for loan in item.loans]
        flags = tuple(dict.fromkeys(loan.flag for loan in (*earlier, *loans)))
        if set(flags) != {loan.flag for loan in before}:
            with records.acquire(REMINDER, NoteKind.BORROWED.subject(), take_over=True, discard=True) as lease:
                lease.save(step="waiting for the administrator", flags=flags)
    except MobilityError as error:
        return [f"pve.mobility.status may not name these settings: {error.message}"] if loans else []
    return []


def noted_findings(records: Records, stored: Sequence[WorkRecord]) -> Iterator[Finding]:
    """Yield a finding for each noted setting that is still in force, in the order in which to give them back."""
    for item in still_owed(records, noted_loans(stored), asks_ceph=True):
        first = item.objection.first if item.objection is not None else _UNPROVEN
        for what, command in item.advice.items():
            yield LEFT_BEHIND.found(f"after abandoned work, {what}", f"when {first}, run: {command}", what="setting")
    for note in NoteKind.JOBS.among(stored):
        yield from _job_findings(records, note)


def _job_findings(records: Records, note: WorkRecord) -> Iterator[Finding]:
    """Yield a finding for each setting that a task has borrowed of the jobs of one guest."""
    cause = f"for a task of {note.who}" if records.is_running(note) else "after an interrupted task"
    for item in still_owed(records, loans_of(note)):
        how = f"when {item.objection.first}, run" if item.objection is not None else "run that task again, or run"
        for what, command in item.advice.items():
            yield LEFT_BEHIND.found(f"{cause}, {what}", f"{how}: {command}", what="setting")
