# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Bringing the replica up to date before a move, so that the move has little left to copy.

Replication runs are no tasks: a run shows as ``pid``, its end as a newer ``last_sync`` or a higher ``fail_count``.
"""

from __future__ import annotations

from collections.abc import Iterable

from ...api import read
from ...api.errors import (
    Locked,
    Lost,
    NotFound,
    PermissionDenied,
    TaskFailed,
    TimedOut,
)
from ...api.replication_log import read_failure
from ...api.session import Session
from ...checks.finding import Finding, Severity
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.moves.move import MoveFacts
from ...model.replication.jobs import ReplicationJob, parse_replication_job
from ...work.engine import wait
from ..locate import is_node_offline
from ..replication.writes import run_soon
from .request import MoveRequest

POLL = 5.0
"""Seconds between polls. Replication runs start at full minutes, so polling faster brings nothing."""


def job_to_sync(
    request: MoveRequest, guest: Guest, target: str, jobs: Iterable[ReplicationJob], now: int
) -> ReplicationJob | None:
    """Return the job to run first, None if there is none or its copy is recent enough.

    :param now: Unix time in the cluster, 0 when it is not known: then every copy counts as old.
    :raises NotFound: ``sync_first`` is true, and the guest has no enabled job to the target.
    """
    if request.sync_first is False:
        return None
    job = next((job for job in jobs if job.target == target and job.removing is None), None)
    if job is None or job.disabled:
        if request.sync_first:
            what = f"its replication job {job.id} is disabled" if job else "it has no replication job to that node"
            raise NotFound(f"{guest.label} cannot be synced to {target} first: {what}.")
        return None
    if request.sync_first or not now or now - job.last_sync > request.sync_max_age or job.running:
        return job
    return None


def sync_replica(session: Session, job: ReplicationJob, deadline: float) -> None:
    """Run a replication job once and wait for its end.

    :param deadline: the monotonic time at which to stop waiting.
    :raises TaskFailed: the run failed.
    :raises TimedOut: the run did not end in time.
    :raises Lost: the job's target went offline; such a run may take a quarter of an hour to fail.
    """
    request_sync(session, job)

    def has_finished() -> bool:
        if has_synced(session, job):
            return True
        if is_node_offline(session, job.target):
            raise Lost(
                f"{job.target} went offline before replication job {job.id} had updated the replica there, so"
                " the migration was not started.",
                job=job.id,
                node=job.source,
            )
        return False

    if not wait(
        has_finished, session.clock, deadline, POLL, f"replication job {job.id} to update the copy on {job.target}"
    ):
        raise TimedOut(
            f"Replication job {job.id} to {job.target} did not finish in time, so the migration was not started.",
            job=job.id,
            node=job.source,
        )


def request_sync(session: Session, job: ReplicationJob) -> None:
    """Schedule the job for the next full minute, unless it is running."""
    # Locked: a run has just started, and is waited for anyway.
    with ignoring(Locked):
        if not job.running:
            run_soon(session, job)


def has_synced(session: Session, job: ReplicationJob) -> bool:
    """Return whether the run that :func:`request_sync` asked for has ended.

    :param job: the job as it was before the request.
    :raises TaskFailed: the run failed.
    """
    seen = parse_replication_job(session.get(f"/nodes/{job.source}/replication/{job.id}/status"))
    if not seen.running and seen.last_sync <= job.last_sync and seen.fail_count > job.fail_count:
        failure = read_failure(session, seen)
        raise TaskFailed(
            f"Replication job {job.id} from {job.source} to {job.target} failed before the migration: {failure.cause}."
            f" The guest was not migrated. To fix that, {failure.cure}",
            job=job.id,
            node=job.source,
        )
    return not seen.running and seen.last_sync > job.last_sync


def not_synced_finding(facts: MoveFacts, job: ReplicationJob, refusal: PermissionDenied) -> Finding:
    """Return the finding that the copy on the target was not updated."""
    return Finding(
        "replica-not-synced",
        severity=Severity.WARN,
        message=f"the replica of {facts.guest.label} on {job.target} was not updated before the migration:"
        f" {refusal.message.rstrip('.')}",
        remedy="grant the user VM.Replicate on the guest, or set sync_first: false",
        guest=facts.guest.vmid,
        node=job.target,
        evidence={"job": job.id, "last_sync": job.last_sync},
    )


def await_replication_idle(session: Session, facts: MoveFacts, deadline: float) -> None:
    """Wait while a replication job of the guest is running.

    A move would fail after ten seconds on the lock that it shares with replication (docs/proxmox-ve.md §10).

    :param deadline: the monotonic time at which to stop waiting.
    :raises TimedOut: the run did not end in time.
    """
    busy = ", ".join(job.id for job in facts.replication if job.running)

    def is_idle() -> bool:
        return not any(job.running for job in read.replication_jobs(session, facts.guest))

    if busy and not wait(is_idle, session.clock, deadline, POLL, f"replication job {busy} to finish its run"):
        raise TimedOut(
            f"Replication job {busy} of {facts.guest.label} did not finish in time, so the migration was not started.",
            job=busy,
        )
