# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Writing replication jobs. Each request returns at once; runs and removals follow at a full minute."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ...api import read
from ...api.errors import ApiError, Conflict, Locked, MaybeSent, MobilityError, TransientError
from ...api.session import Session
from ...common.ignoring import log_ignored
from ...model.cluster.resources import Guest
from ...model.records.record import HELD
from ...model.replication.jobs import ReplicationJob
from ...model.verdicts.pending_undo import why_setting_is_held
from ...planning.replication.replica_set import GuestPlan, JobChange
from ...work.record import Records
from ..snapshot.paused import refuse_ending_pauses
from ..volume_gate import FRESH_S, require_replica_snapshots_unneeded, require_replica_unused

JOBS = "/cluster/replication"
TRIES = 5
PAUSE = 2.0


class Raced(MobilityError):
    """Another user has changed the same job, or an answer was lost: read the jobs and decide again."""

    kind = "conflict"


def write_job_change(session: Session, change: JobChange, cleanup: str = "full", fresh_s: float = FRESH_S) -> None:
    """Create, change or remove a job; try again while it is locked.

    :param cleanup: how a job is removed: ``full``, ``keep`` or ``force``.
    :param fresh_s: the age in seconds up to which the gate uses a reading of the target's guests again.
    :raises Raced: another user has changed the job, or the request was lost.
    :raises Blocked: something on the job's target uses a volume that the change would overwrite or delete.
    """
    require_target_unused(session, change, cleanup, fresh_s)
    for attempt in range(1, TRIES + 1):
        try:
            return _send(session, change, cleanup)
        except (Locked, TransientError):
            if attempt == TRIES:
                raise
        except MaybeSent as lost:
            if _was_applied(session, change):
                return None
            raise Raced(lost.message) from None
        except ApiError as error:
            gone = "no such job" in error.reason or "no such replication job" in error.reason
            if gone and change.after is None:
                return None
            # Meanwhile, another user created the job, or moved the guest to its target, or deleted the guest.
            raced = ("already exists", "must not be identical", f"Guest '{change.job.guest}' does not exist")
            if gone or any(words in error.reason for words in raced):
                raise Raced(error.message) from None
            raise
        session.clock.sleep(PAUSE * attempt)


def require_target_unused(session: Session, change: JobChange, cleanup: str, fresh_s: float = FRESH_S) -> None:
    """Pass the gate with a change that makes Proxmox VE overwrite or delete volumes on the job's target.

    :raises Blocked: something there uses such a volume.
    """
    before, after = change.before, change.after
    deletes = after is None and cleanup == "full"
    starts = after is not None and not after.disabled and (before is None or before.disabled)
    if deletes or starts:
        require_replica_unused(session, change.job.guest, change.job.target, fresh_s)


def judge_deleted_replicas(
    session: Session, plan: GuestPlan, cleanup: str = "full", original: Guest | None = None
) -> list[str]:
    """Pass the gate with the snapshots of the replicas that a plan deletes, and return its warnings.

    :param original: the guest where its volumes are now, if the plan is for the time after a migration.
    :raises Blocked: a replica alone keeps snapshots of other tools.
    """
    warnings = []
    for change in plan.changes:
        if change.after is None and plan.cleanup(change.job, cleanup) == "full" and plan.online(change.job.target):
            warnings += require_replica_snapshots_unneeded(session, original or plan.guest, change.job)
    return warnings


def refuse_enabling_held_jobs(session: Session, changes: Iterable[JobChange]) -> None:
    """Refuse changes that would enable a job which unfinished work keeps disabled.

    :raises Conflict: a change would enable a job that unfinished work has disabled to protect its replica.
    """
    enabled = set()
    for change in changes:
        if change.before and change.after and change.before.disabled and not change.after.disabled:
            enabled.add(change.job.id)
    if not enabled:
        return
    refuse_ending_pauses(session, enabled)
    why = why_setting_is_held(Records(session).all(), HELD, enabled)
    if why:
        raise Conflict(why)


def run_soon(session: Session, job: ReplicationJob) -> None:
    """Schedule a replication job for the next full minute.

    :raises Locked: a run, or a migration, has just started.
    """
    path = f"/nodes/{job.source}/replication/{job.id}/schedule_now"
    try:
        session.post(path)
    except MaybeSent as error:
        log_ignored(error)
        # It only makes the job due, so a second request does no harm.
        session.post(path)


def _send(session: Session, change: JobChange, cleanup: str) -> None:
    """Send the request that creates, changes or removes a job."""
    job, path = change.job, f"{JOBS}/{change.job.id}"
    if change.after is None:
        session.delete(path, {} if cleanup == "full" else {cleanup: True})
    elif change.before is None:
        session.post(JOBS, {"id": job.id, "type": "local", "target": job.target, **_job_parameters(job)})
    else:
        before = _job_parameters(change.before)
        values = {name: value for name, value in _job_parameters(job).items() if value != before[name]}
        unset = ",".join(name for name, value in values.items() if value is None)
        session.put(path, {**values, "delete": unset or None})


def _was_applied(session: Session, change: JobChange) -> bool:
    """Whether a request whose answer was lost has been carried out."""
    job = next((job for job in read.replication_jobs(session) if job.id == change.job.id), None)
    if change.after is None:
        return job is None or job.removing not in (None, change.job.removing)
    if job is None:
        return False
    return job.target == change.after.target and _job_parameters(job) == _job_parameters(change.after)


def _job_parameters(job: ReplicationJob) -> dict[str, Any]:
    """Return the settings of a job as parameters of the API; None where the default applies."""
    rate = job.rate
    return {
        "schedule": job.schedule,
        "rate": int(rate) if rate and rate == int(rate) else rate,
        "comment": job.comment,
        "disable": job.disabled or None,
        "remove_job": job.removing,
        "skip-freeze-fs": job.skip_freeze or None,
    }
