# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tells the replication jobs that a disk move has paused from those that a user or a failover keeps disabled."""

from __future__ import annotations

from collections.abc import Iterable

from ...model.records.notes import NoteKind
from ...model.records.record import PAUSED, WorkRecord
from ...model.replication.jobs import ReplicationJob
from .loan import Loan, loans_of_kind


def pause_of(job: ReplicationJob) -> Loan:
    """Return the loan for a job that is about to be disabled, as the node of its guest reports it."""
    return Loan(PAUSED, job.id, f"{job.source} {job.last_sync}")


def pauses_in(records: Iterable[WorkRecord]) -> dict[str, Loan]:
    """Return the recorded pauses by job ID, also those of guests that have failed over since."""
    return {loan.subject: loan for note in NoteKind.JOBS.among(records) for loan in loans_of_kind(note, PAUSED)}


def has_failed_over(job: ReplicationJob, pause: Loan) -> bool:
    """Return whether the guest has come to its node without the state of its job, which a migration takes along."""
    node, last_sync = pause.detail.split()
    return job.last_sync < int(last_sync) or (not job.last_sync and job.source != node)


def paused_job_ids(jobs: Iterable[ReplicationJob], records: Iterable[WorkRecord]) -> set[str]:
    """Return those of the jobs that are only disabled for a disk move. They need the state that their node reports."""
    pauses = pauses_in(records)
    recorded = (job for job in jobs if job.disabled and job.seen and job.id in pauses)
    return {job.id for job in recorded if not has_failed_over(job, pauses[job.id])}
