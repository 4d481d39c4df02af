# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Bringing the replica up to date before a move, so that the move has little left to copy.

Replication runs are no tasks: a run shows as ``pid``, its end as a newer ``last_sync`` or a higher ``fail_count``.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from ...api import read
from ...api.errors import (
    ApiError,
    Conflict,
    Locked,
    Lost,
    NotFound,
    PermissionDenied,
    TaskFailed,
)
from ...api.replication_log import read_failure
from ...api.session import Session
from ...checks.finding import Finding, Severity
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.moves.move import MoveFacts
from ...model.replication.jobs import ReplicationJob, parse_replication_job
from ..locate import is_node_offline
from ..replication.writes import run_soon
from .request import MoveRequest

POLL = 5.0
"""Seconds between polls. Replication runs start at full minutes, so polling faster brings nothing."""


def why_replicating(label: str, jobs: Iterable[ReplicationJob]) -> str:
    """Return why a guest cannot migrate while one of its jobs runs, which has the same lock; empty if none does."""
    for job in jobs:
        if job.running:
            rate = f", and the rate of {job.id} limits it to {job.rate:g} MB/s" if job.rate else ""
            return f"the replication of {label} is running{rate}"
    return ""


def describe_running_rates(session: Session, guests: Collection[Guest]) -> str:
    """Return a sentence on the limit of each job of these guests that runs now, for a timeout."""
    vmids = {guest.vmid for guest in guests}
    jobs: list[ReplicationJob] = []
    for node in sorted({guest.node for guest in guests}):
        with ignoring(ApiError):
            jobs += [job for job in read.replication_on(session, node) if job.running and job.guest in vmids]
    return "".join(job.describe_rate() for job in jobs)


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


def require_target_online(session: Session, job: ReplicationJob) -> None:
    """Raise :class:`Lost` if the job's target is offline. Its run may take a quarter of an hour to fail."""
    if is_node_offline(session, job.target):
        raise Lost(
            f"{job.target} went offline before replication job {job.id} had updated the replica there, so"
            " the migration was not started.",
            job=job.id,
            node=job.source,
        )


def request_sync(session: Session, job: ReplicationJob) -> None:
    """Schedule the job for the next full minute, unless it is running."""
    # Locked: a run has just started, and is waited for anyway.
    with ignoring(Locked):
        if not job.running:
            run_soon(session, job)


def has_synced(session: Session, job: ReplicationJob, *, required: bool = False) -> bool:
    """Return whether the run that :func:`request_sync` asked for has ended.

    :param job: the job as it was before the request.
    :param required: whether the user has asked for the run. Otherwise nobody waits for a job that is disabled.
    :raises TaskFailed: the run failed.
    :raises Conflict: the run is required, and its job is disabled.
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
    if seen.running:
        return False
    # Nothing was requested of a job that was running, so no later run is awaited.
    has_run = job.running or seen.last_sync > job.last_sync
    if required and seen.disabled and not has_run:
        raise Conflict(
            f"Replication job {job.id} is disabled, so it cannot run before the migration. The guest was not migrated."
            " Enable the job, or leave out sync_first.",
            job=job.id,
            node=job.source,
        )
    return has_run or seen.disabled


def not_synced_finding(facts: MoveFacts, job: ReplicationJob, refusal: PermissionDenied) -> Finding:
    """Return the finding that the copy on the target was not updated."""
    return Finding(
        "replica-not-synced",
        severity=Severity.WARN,
        message=f"the replica of {facts.guest.label} on {job.target} was not updated before the migration:"
        f" {refusal.message.rstrip('.')}",
        remedy="grant the missing privilege, or set sync_first: false",
        guest=facts.guest.vmid,
        node=job.target,
        evidence={"job": job.id, "last_sync": job.last_sync},
    )
