# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lends a job without a rate the safe one, for a first copy that a task starts and awaits."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from ...api.errors import MobilityError
from ...api.session import Session
from ...checks.corosync_link import FLOODED
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...model.replication.jobs import ReplicationJob
from ...planning.layout.wish import FOR_MIGRATION
from ...planning.replication.replica_set import GuestPlan, JobChange
from ...work.report import SILENT, Report, Row
from ..replication.copy_rates import read_safe_rates
from ..replication.job import run as replicate
from ..replication.request import ReplicationRequest
from .jobs import JobLoans


@dataclass(slots=True)
class CopyRates(Report):
    """The rates that one task has lent. As a context manager, it gives them back at the end.

    As a report, it shows the progress of the wait, and keeps the loans meanwhile.
    """

    session: Session
    report: Report = SILENT
    _loans: dict[int, JobLoans] = field(default_factory=dict)

    def __enter__(self) -> CopyRates:
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        try:
            if error is None or isinstance(error, MobilityError):
                self.give_back()
        finally:
            self.close()

    def say(self, text: str, colour: str | None = None) -> None:
        self.report.say(text, colour)

    def show(self, rows: Iterable[Row]) -> None:
        self.report.show(rows)
        self.keep_alive()

    def keep_alive(self) -> None:
        for loans in self._loans.values():
            loans.keep_alive()

    def limit(self, jobs: Sequence[ReplicationJob], keys: Collection[str] | None = None) -> None:
        """Limit those of the existing jobs of one guest that need it.

        :param keys: the disks that the jobs copy in full; None for all.
        """
        for job, rate in self._safe_rates(jobs, keys).items():
            self._loans_of(job).limit(job, rate)

    def limit_first_copies(self, jobs: Iterable[ReplicationJob], accept: Collection[str]) -> None:
        """Limit those of the existing jobs that have never run, unless the user accepts a full link."""
        first = (job for job in jobs if not (job.last_sync or job.removing) and FLOODED.id not in accept)
        for of_guest in group_by_key((job.guest, job) for job in first).values():
            self.limit(of_guest)

    def lend(self, plan: GuestPlan, targets: Collection[str]) -> list[JobChange]:
        """Limit the first copies to these targets, and return the plan's due changes with their rates.

        A new job is written with its rate, because it may run at once. One that only serves a migration keeps it.
        """
        changes = {change.job.id: change for change in plan.due}
        lacking = {id for id, copy in plan.copies.items() if copy.missing}
        first = [job for job in plan.wanted if job.target in targets and (not job.last_sync or job.id in lacking)]
        for job, rate in self._safe_rates(first).items():
            if job.id not in changes:
                self._loans_of(job).limit(job, rate)
            elif (job.comment or "").startswith(FOR_MIGRATION) or self._loans_of(job).record_limit(job, rate):
                changes[job.id] = replace(changes[job.id], after=replace(job, rate=rate))
        return list(changes.values())

    def give_back(self) -> None:
        for loans in self._loans.values():
            loans.give_back()
            self.session.written.warnings += loans.warnings
        self._loans.clear()

    def close(self) -> None:
        """Leave what is still borrowed to the next task."""
        for loans in self._loans.values():
            loans.close()

    def _loans_of(self, job: ReplicationJob) -> JobLoans:
        return self._loans.setdefault(job.guest, JobLoans(self.session, job.guest))

    def _safe_rates(
        self, jobs: Sequence[ReplicationJob], keys: Collection[str] | None = None
    ) -> dict[ReplicationJob, int]:
        """Return the rates that can be known, and say what becomes of each long copy."""
        rates: dict[ReplicationJob, int] = {}
        with ignoring(MobilityError):
            rates = read_safe_rates(self.session, jobs, keys)
        for job, rate in rates.items():
            copy = f"The first copy of job {job.id}"
            if rate:
                self.say(f"  {copy} is limited to {rate} MB/s, to leave room for corosync on its only link")
            else:
                self.session.written.warnings.append(
                    f"{copy} may fill corosync's only link, whose speed is unknown ({FLOODED.id}). Give the job a rate,"
                    " or add the nodes to the inventory, with SSH as root."
                )
        return {job: rate for job, rate in rates.items() if rate}


def replicate_with_safe_rates(
    session: Session, request: ReplicationRequest, report: Report, *, check: bool
) -> dict[str, Any]:
    """Do the work of ``replication_job``, and limit the first copies that it awaits."""
    with CopyRates(session, report) as rates:
        return replicate(session, request, rates, check, rates)
