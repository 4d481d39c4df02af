# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replication after a drill. A clone of a replica fails every run but the first (docs/proxmox-ve.md §6.9)."""

from __future__ import annotations

from dataclasses import dataclass

from ...api import read
from ...api.errors import MobilityError, NotFound
from ...api.replication_log import read_failure
from ...model.cluster.resources import Guest
from ...model.replication.jobs import ReplicationJob
from ...work.steps import Steps
from ..replication.job_wait import JobWait
from .drill_steps import Site

PATIENCE = 600.0
"""Seconds for which the run after a drill is waited for."""


@dataclass(frozen=True, slots=True)
class CatchUp:
    """The state of a guest's replication after a drill.

    :ivar words: a phrase that says how replication went on.
    :ivar problem: whether replication does not work, although it did before the drill.
    """

    words: str
    problem: bool = False


def catch_up(site: Site, guest: Guest, target: str, before: ReplicationJob | None) -> Steps:
    """Run the job again if it has tried to run during the drill, and return a :class:`CatchUp`.

    Call this when the clones have gone. Otherwise the job would wait up to 30 minutes after a failure.

    :param before: the job as it was when the clones were made; None if that is unknown.
    """
    worked = before is None or not before.fail_count
    try:
        job = yield from site.ask(_read_job, site, guest, target)
        if job.disabled or job.removing:
            return CatchUp("disabled")
        if before is not None and not job.running and job.last_try == before.last_try:
            if not job.fail_count:
                return CatchUp("not due during the drill")
            return CatchUp(f"failing: {read_failure(site.session, job).with_cure}")
        stopped = job.fail_count > (before.fail_count if before is not None else 0)
        job = yield from _run_job_now(site, guest, job)
    except MobilityError as error:
        return CatchUp(f"unknown: {error.message}", problem=worked)
    if job is None:
        return CatchUp("has not caught up yet: its run after the drill is still due or in progress")
    if job.fail_count:
        return CatchUp(f"failing: {read_failure(site.session, job).with_cure}", problem=worked)
    return CatchUp("stopped during the drill, and has caught up" if stopped else "continued during the drill")


def _run_job_now(site: Site, guest: Guest, job: ReplicationJob) -> Steps:
    """Trigger the job, and return it after that run; None if that takes too long."""
    asked: int | None = None

    def has_run(now: ReplicationJob) -> bool:
        nonlocal asked
        if asked is None and not now.running:
            # As root, so that the token needs no privilege for replication.
            site.run_on(site.here, f"pvesh create /nodes/{guest.node}/replication/{job.id}/schedule_now")
            asked = now.last_try
        return asked is not None and not now.running and now.last_try > asked

    wait = JobWait(site.session, {job.id}, has_run)
    has_ended = yield from wait.steps(site, PATIENCE)
    return wait.seen[job.id] if has_ended and not wait.interrupted else None


def _read_job(site: Site, guest: Guest, target: str) -> ReplicationJob:
    """Return the guest's replication job to the target, or raise ``NotFound``."""
    for job in read.replication_jobs(site.session, guest):
        if job.target == target:
            return job
    raise NotFound(f"{guest.node} has no job of {guest.label} to {target} any more.")
