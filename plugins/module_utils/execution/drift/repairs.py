# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Steps that repair the wanted replicas that are lost. ``apply`` deletes no old volume."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial

from ...api.errors import TaskFailed
from ...model.replication.jobs import ReplicationJob
from ...planning.drift.found import REPLICAS
from ...planning.drift.replicas import is_lost
from ...planning.placement.estimate import Rates
from ...planning.replication.repair import ReplicaRepair
from ..replication.read import check_rights
from ..replication.repair import clear_old_volumes, plan_repairs, repair_refusal_error
from ..replication.runs import run_jobs
from .run import PLANNED, REPAIRS, ApplyRun, ApplyStep


@dataclass(slots=True)
class RepairSteps:
    """The steps that repair lost replicas, one for each.

    The first step that is taken does the work of all, so that jobs run side by side.

    :ivar steps: the step that repairs each replica, by job ID.
    """

    run: ApplyRun
    steps: dict[str, ApplyStep] = field(default_factory=dict)
    _jobs: dict[str, ReplicationJob] = field(default_factory=dict)
    _problems: dict[str, str] | None = None

    def add(self) -> None:
        """Plan a step for each lost replica."""
        run, found = self.run, self.run.seen.found
        jobs = [replica.job for replica in found.doubtful_replicas.values() if is_lost(replica)]
        repairs = run.session.retry(partial(plan_repairs, run.session, jobs))
        rate = Rates.of(found.state, run.policy.judge.thresholds).rate
        for repair in repairs:
            job = repair.replica.job
            step = ApplyStep(
                REPLICAS,
                _describe(repair),
                partial(self._take, job.id),
                facts=("repair", repair.guest.label, job.target, repair.replica.old_volumes),
                needs=frozenset({REPAIRS}) if repair.replica.old_volumes else frozenset(),
                why=repair_refusal_error(repair).message if repair.refusal else "",
                bytes=repair.bytes,
                seconds=repair.bytes / rate,
            )
            run.rehearse(step, partial(check_rights, run.session, [repair.guest]))
            self.steps[job.id], self._jobs[job.id] = step, job

    def _take(self, job_id: str) -> None:
        """Repair all replicas on the first call, and raise if this job's is still broken."""
        if self._problems is None:
            self._problems = self._take_all()
        if problem := self._problems.get(job_id):
            raise TaskFailed(problem)

    def _take_all(self) -> dict[str, str]:
        """Repair the replicas of all planned steps, and return why some are still broken, by job ID."""
        run = self.run
        problems = {}
        possible = []
        due = [self._jobs[job_id] for job_id, step in self.steps.items() if step.state == PLANNED]
        for repair in plan_repairs(run.session, due):
            job_id = repair.replica.job.id
            if repair.refusal:
                problems[job_id] = repair_refusal_error(repair).message
            elif repair.old and REPAIRS not in self.steps[job_id].needs:
                problems[job_id] = "Volumes are in its way that were not in the plan. Run this again."
            else:
                possible.append(repair)
        clear_old_volumes(run.session, possible, run)
        ids = [repair.replica.job.id for repair in possible]
        return problems | run_jobs(run.session, ids, run.time_limit(), run)


def _describe(repair: ReplicaRepair) -> str:
    """Return the title of the step that repairs a replica.

    The name of a kept dataset has the time of the repair, so it is not known in advance.
    """
    what = f"Repair the replica of {repair.guest.label} on {repair.replica.node}"
    if repair.replica.old_volumes:
        return f"{what}: set {', '.join(repair.replica.old_volumes)} aside there, and run its job"
    return f"{what}: run its job"
