# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Waiting for copies and removals of ``replication_job``.

A running job has a ``pid``; afterwards it has a newer ``last_sync`` or a higher ``fail_count``. A removed job stays
until its node has cleaned up, at a full minute.
"""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from ...api.errors import Conflict, Locked, NodeUnreachable, TaskFailed, TimedOut
from ...api.progress import Progress
from ...api.session import Session
from ...model.cluster import Guest
from ...model.replication import ReplicationJob
from ...planning.replication.replica_set import GuestPlan, JobChange, listed, marked
from ...work.report import Row
from ..locate import read_resources
from .log import about_receiver, cause, log_of
from .read import read_jobs
from .request import ReplicationRequest
from .writes import Raced, run_soon, write

POLL = 5.0
"""Runs start at full minutes, so polling more often is useless."""


@dataclass(slots=True)
class AwaitedRun:
    """A run to a node. ``after``: Unix time that its copy must exceed; ``fails``: failures of the job before.

    :ivar ask: the run still has to be requested.
    """

    target: str
    after: int
    ask: bool
    fails: int


def awaited(plan: GuestPlan, request: ReplicationRequest) -> list[str]:
    """Return the targets whose copies the user waits for."""
    copied = {job.target for job in plan.kept if job.last_sync}
    if request.sync_now:
        return list(plan.targets)
    return [name for name in plan.targets if name not in copied] if request.wait_for_sync else []


class Replicator:
    """Waits until the jobs of a plan have done what is needed, and removes jobs that another copy replaces.

    :ivar done: changes that were written. :ivar seen: jobs at the last look, by ID.
    """

    def __init__(self, session: Session, request: ReplicationRequest, plan: GuestPlan, done: list[JobChange]) -> None:
        self.session, self.request, self.plan, self.done = session, request, plan, done
        self.seen: Mapping[str, ReplicationJob] = plan.before
        self.warnings: list[str] = []
        self.progress = Progress()
        self._run, self._read = "", 0
        self.runs = self._first_runs()
        self.going: dict[str, ReplicationJob] = {}
        """Jobs that are removed, as they were before. Without ``removing``, they wait for another copy."""
        for job in plan.superfluous:
            cleanup = plan.cleanup(job, request.cleanup)
            if not plan.wait_before_removal:
                if cleanup == "force":
                    continue
                job = replace(job, removing=job.removing or cleanup)
            offline = plan.missing_for_removal(job, job.removing or "")
            if job.removing and offline:
                self._leave(job, offline)
            else:
                self.going[job.id] = job

    def _first_runs(self) -> list[AwaitedRun]:
        plan = self.plan
        names = set(awaited(plan, self.request))
        if plan.wait_before_removal:
            names |= {name for name in plan.targets if plan.online(name)}
        jobs = [plan.before.get(id, job) for id, job in plan.after.items() if job.target in names]
        new = [job for job in jobs if not job.last_sync]
        if self.request.sync_now or (plan.wait_before_removal and not new):
            # Existing copies have to be updated.
            return [
                AwaitedRun(job.target, after=max(job.last_sync, job.last_try), ask=True, fails=job.fail_count)
                for job in jobs
            ]
        return [AwaitedRun(job.target, after=0, ask=job.fail_count > 0, fails=job.fail_count) for job in new]

    @property
    def guest(self) -> Guest:
        return self.plan.guest

    @property
    def over(self) -> bool:
        return not self.runs and not self.going

    def pause(self) -> float:
        return POLL

    def poll(self) -> None:
        """Look once, and do what is due.

        :raises TaskFailed: a run or a removal failed. :raises Conflict: another user removed or restored a job.
        """
        if self.over:
            return
        resources = read_resources(self.session)
        guest = resources.guest(self.guest.vmid)
        if guest is None:
            raise Conflict(f"{self.guest.label} was deleted during its replication.", guest=self.guest.vmid)
        self.plan = replace(self.plan, guest=guest, nodes={node.name: node for node in resources.nodes})
        if not self.plan.online(guest.node):
            raise NodeUnreachable(
                f"{guest.node}, the node of {guest.label}, went offline during its replication.", node=guest.node
            )
        self.seen = read_jobs(self.session, guest, online=True)
        for run in list(self.runs):
            self._look_at_run(run)
        for job in list(self.going.values()):
            self._look_at_removal(job)

    def rows(self) -> list[Row]:
        if self.over:
            return []
        guest, targets = self.guest, [run.target for run in self.runs]
        row: dict[str, Any] = {"vmid": guest.vmid, "name": guest.name, "state": "running", "source": guest.node}
        running = next((job for job in self.seen.values() if job.running and job.target in targets), None)
        if running is not None:
            return [row | {"target": running.target, "progress": self.progress.values()}]
        doing = f"removing the copy on {', '.join(job.target for job in self.going.values())}"
        if targets:
            doing = f"waiting for the copy on {', '.join(targets)} (runs start at full minutes, one after the other)"
        return [row | {"doing": doing}]

    def too_late(self) -> TimedOut:
        """Return the error that lists what is missing."""
        waiting = [f"the copy on {run.target}" for run in self.runs]
        waiting += [f"the removal of {job.id} to {job.target}" for job in self.going.values() if job.removing]
        kept = [f"{job.id} to {job.target}" for job in self.going.values() if not job.removing]
        stays = f" Until then, {', '.join(kept)} is kept." if kept else ""
        return TimedOut(
            f"{' and '.join(waiting)} of {self.guest.label} did not finish within {self.request.timeout:g} s. Proxmox"
            f" VE continues the work.{stays} Run this again to wait for it.",
            guest=self.guest.vmid,
            node=self.guest.node,
            **listed(self.done),
        )

    # ------------------------------------------------ runs

    def _look_at_run(self, run: AwaitedRun) -> None:
        job = next((job for job in self.seen.values() if job.target == run.target), None)
        if run.target == self.guest.node:
            # The guest has moved there, so its data is there.
            self.runs.remove(run)
        elif job is None:
            raise Conflict(
                f"Another user removed the replication job of {self.guest.label} to {run.target} before its copy was"
                " complete. Run this again.",
                node=self.guest.node,
            )
        elif not job.seen:
            return
        elif job.running:
            self._follow(job)
        elif job.last_sync > run.after:
            self.runs.remove(run)
        elif job.fail_count > run.fails:
            self._fail(job, f"could not copy {self.guest.label} to {job.target}")
        elif run.ask:
            # Locked: a run or a migration has just started. The next poll asks again.
            with contextlib.suppress(Locked):
                run_soon(self.session, job)
                run.ask = False

    def _follow(self, job: ReplicationJob) -> None:
        run = f"{job.id} {job.last_try}"
        if run != self._run:
            self._run, self._read, self.progress = run, 0, Progress()
        lines = log_of(self.session, job, self._read)
        self._read += len(lines)
        self.progress.feed(lines, self.session.clock.monotonic())

    def _fail(self, job: ReplicationJob, what: str) -> None:
        why = cause(self.session, job)
        # This stays so until somebody removes the volumes.
        later = "" if "No common base snapshot" in why else " Proxmox VE retries it automatically."
        raise TaskFailed(
            f"Replication job {job.id} {what}: {why}.{later} See the log of the job on {self.guest.node}."
            + about_receiver(self.session, job, why),
            job=job.id,
            guest=self.guest.vmid,
            node=self.guest.node,
            target=job.target,
            fail_count=job.fail_count,
            cause=why,
        )

    # ------------------------------------------------ removals

    def _look_at_removal(self, before: ReplicationJob) -> None:
        job = self.seen.get(before.id)
        if job is None:
            del self.going[before.id]
        elif not before.removing:
            waiting = {run.target for run in self.runs}
            copies = [copy for copy in self.seen.values() if copy.target in self.plan.targets and not copy.running]
            if any(self.plan.usable(copy) and copy.target not in waiting for copy in copies):
                change, cleanup = JobChange(job, None), self.plan.cleanup(job, self.request.cleanup)
                # Raced: the next poll decides again.
                with contextlib.suppress(Raced):
                    write(self.session, change, cleanup)
                    self.done.append(change)
                    self.going[job.id] = replace(job, removing=cleanup)
        elif job.removing is None:
            raise Conflict(
                f"Another user canceled the removal of replication job {job.id} of {self.guest.label} to {job.target}."
                " Run this again.",
                node=self.guest.node,
            )
        elif not job.running and job.fail_count > before.fail_count:
            if not self.plan.online(job.target):
                self._leave(job, job.target)
            else:
                self._fail(job, f"to {job.target} could not be removed (cleanup: keep leaves the copy there)")

    def _leave(self, job: ReplicationJob, node: str) -> None:
        """Do not wait for a removal that needs an offline node."""
        self.going.pop(job.id, None)
        self.warnings.append(marked(job, node))
