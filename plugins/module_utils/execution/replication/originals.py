# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Proves that a guest has its own disks before a replica is deleted, where nothing that can be read shows it.

A run of the job first looks for the guest's volumes, and then reads them. Its log names the end that has failed.
"""

from __future__ import annotations

from collections.abc import Iterable

from ...api.errors import TimedOut
from ...api.session import Session
from ...checks.replica_loss import ONLY_COPY
from ...planning.replication.replica_set import GuestPlan
from ...work.report import Report
from ..time_limit import TimeLimit
from .policy_request import PolicyRequest
from .request import ReplicationRequest
from .runs import AwaitedRun, JobRuns, RunOutcome


def prove_originals(
    session: Session, plans: Iterable[GuestPlan], request: ReplicationRequest | PolicyRequest, report: Report
) -> bool:
    """Run the jobs whose replicas these plans would delete without proof. Return whether to plan again.

    :raises TimedOut: such a run has not ended.
    """
    jobs = {job.id: job for plan in plans for job in plan.unproven_deletions}
    if not jobs or ONLY_COPY.id in request.accept:
        return False
    runs = JobRuns(session)
    for id, job in jobs.items():
        runs.add(id, AwaitedRun(after=job.last_sync, fails=job.fail_count, ask=True))
    runs.wait.finish(TimeLimit.of(request), report)
    for id, job in jobs.items():
        if runs.outcomes[id] is RunOutcome.WAITING:
            why = runs.wait.describe_interruption(id) or "None has ended in time."
            raise TimedOut(
                f"The replica of guest {job.guest} on {job.target} stays until a run of job {id} has shown that"
                f" {job.source} can read its disks. {why} Run this again.",
                job=id,
            )
    return True
