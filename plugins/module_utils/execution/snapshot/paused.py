# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shows the jobs that a disk move has paused as what they are: enabled jobs that run again after it."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace

from ...api.errors import Conflict
from ...api.session import Session
from ...model.records.notes import NoteKind
from ...model.records.record import LIMITED, WorkRecord
from ...model.replication.jobs import ReplicationJob
from ...planning.loans.jobs import paused_job_ids, pauses_in
from ...planning.loans.loan import loans_of_kind
from ...work.record import Records


def as_unpaused(session: Session, jobs: Iterable[ReplicationJob]) -> tuple[ReplicationJob, ...]:
    """Return jobs with their state as they are once the pauses have ended. One request if a job is disabled."""
    jobs = tuple(jobs)
    if not any(job.disabled for job in jobs):
        return jobs
    paused = paused_job_ids(jobs, Records(session).all())
    return tuple(replace(job, disabled=False) if job.id in paused else job for job in jobs)


def refuse_ending_pauses(session: Session, job_ids: Collection[str]) -> None:
    """Refuse to enable a job while the task that has paused it is at work.

    :raises Conflict: that is so for one of these jobs.
    """
    records = Records(session)
    for note in NoteKind.JOBS.among(records.all(2.0)):
        if (paused := sorted(pauses_in([note]).keys() & set(job_ids))) and records.is_running(note):
            raise Conflict(
                f"{note.who} moves disks of guest {NoteKind.JOBS.about(note)}, and enables job {paused[0]} afterwards."
                " Run this again then."
            )


def refuse_exporting_borrowed_rates(records: Iterable[WorkRecord]) -> None:
    """:raises Conflict: a job has a rate that it only borrows for a first copy."""
    for note in NoteKind.JOBS.among(records):
        for loan in loans_of_kind(note, LIMITED):
            raise Conflict(
                f"The file would keep the rate that job {loan.subject} only has for its first copy. Finish that task"
                " first: see pve.mobility.status."
            )
