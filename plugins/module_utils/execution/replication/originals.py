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
from .runs import AwaitedRun, run_jobs


def prove_originals(
    session: Session, plans: Iterable[GuestPlan], request: ReplicationRequest | PolicyRequest, report: Report
) -> bool:
    """Run the jobs whose replicas these plans would delete without proof. Return whether to plan again.

    :raises TimedOut: such a run has not ended.
    """
    jobs = {job.id: job for plan in plans for job in plan.unproven_deletions}
    if not jobs or ONLY_COPY.id in request.accept:
        return False
    runs = {id: AwaitedRun(after=job.last_sync, fails=job.fail_count, ask=True) for id, job in jobs.items()}
    for id, replica in run_jobs(session, list(jobs), TimeLimit.of(request), report, runs).items():
        if not runs[id].has_ended(replica.job):
            raise TimedOut(
                f"The replica of guest {replica.job.guest} on {replica.node} stays until a run of job {id} has shown"
                f" that {replica.job.source} can read its disks, and none has ended yet. Run this again.",
                job=id,
            )
    return True
