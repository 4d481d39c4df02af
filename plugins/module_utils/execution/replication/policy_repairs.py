# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the broken replicas among the guests of a policy, and repair them on request."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from ...api.session import Session
from ...model.cluster.resources import Guest, Resources
from ...model.replication.jobs import parse_replication_job
from ...model.verdicts.replica import Replica
from ...planning.replication.repair import ReplicaRepair
from ...planning.replication.replica_set import GuestPlan
from ...work.report import Report
from ..locate import find_guest
from ..snapshot.reader import Reader
from ..time_limit import TimeLimit
from .policy_request import PolicyRequest
from .read import check_rights, read_verdicts
from .repair import clear_old_volumes, plan_repairs
from .runs import run_jobs, why_not_repaired


@dataclass
class PolicyRepairs:
    """The repairs of one run.

    :ivar done: the repairs that were started or, in check mode, would be.
    :ivar refused: the repairs that cannot be done.
    :ivar failing: the replicas whose jobs fail, and that no repair was for.
    """

    session: Session
    request: PolicyRequest
    report: Report
    done: list[ReplicaRepair] = field(default_factory=list)
    refused: list[ReplicaRepair] = field(default_factory=list)
    failing: list[Replica] = field(default_factory=list)

    def prepare(self, resources: Resources, plans: Sequence[GuestPlan], *, check: bool) -> None:
        """Plan the repairs, and get old volumes out of the way before new jobs could fail on them."""
        if not self.request.repair:
            return
        discard = {find_guest(resources, name).vmid for name in self.request.discard}
        reachable = [plan for plan in plans if plan.online(plan.guest.node)]
        jobs = [job for plan in reachable for job in plan.to_repair if plan.online(job.target)]
        for repair in plan_repairs(self.session, jobs, discard):
            if repair.refusal:
                self.refused.append(repair)
            else:
                self.done.append(repair)
        if not self.done:
            return
        check_rights(self.session, [repair.guest for repair in self.done])
        clear_old_volumes(self.session, self.done, self.report, check=check)

    def without_endangering_jobs(self, plans: Sequence[GuestPlan]) -> list[GuestPlan]:
        """Return the plans without changes for guests whose stale or newer volumes could not be set aside.

        A run would destroy those, and the other copies have to stay until it works.
        """
        vmids = {repair.guest.vmid for repair in self.refused if repair.replica.stale or repair.replica.newer}
        return [replace(plan, after=plan.before) if plan.guest.vmid in vmids else plan for plan in plans]

    def finish(self, plans: Sequence[GuestPlan], *, check: bool) -> list[dict[str, Any]]:
        """Run the repaired jobs and wait for them. Return a row for each replica that is still broken."""
        guests = {plan.guest.vmid: plan.guest for plan in plans}
        rows = [
            _broken_replica_row(repair.guest, repair.replica, f"It cannot be repaired: {repair.refusal}.")
            for repair in self.refused
        ]
        if self.done and not check:
            ids = [repair.replica.job.id for repair in self.done]
            problems = run_jobs(self.session, ids, TimeLimit.of(self.request), self.report)
            verdicts = read_verdicts(self.session, problems)
            for repair in self.done:
                if why := problems.get(repair.replica.job.id):
                    rows.append(
                        _broken_replica_row(repair.guest, verdicts.get(repair.replica.job.id, repair.replica), why)
                    )
        handled = {repair.replica.job.id for repair in (*self.done, *self.refused)}
        reachable = [plan for plan in plans if plan.online(plan.guest.node)]
        jobs = [job for plan in reachable for job in plan.kept if job.id not in handled]
        for replica in _failing_replicas(self.session, {job.id: guests[job.guest].node for job in jobs}):
            rows.append(_broken_replica_row(guests[replica.job.guest], replica, why_not_repaired(replica)))
            self.failing.append(replica)
        return rows


def _failing_replicas(session: Session, nodes: Mapping[str, str]) -> list[Replica]:
    """Return the verdicts on the jobs whose last run failed. Only their guests are read closely.

    :param nodes: the node of each job's guest, by job ID.
    """
    failing: set[str] = set()

    def read_node(node: str) -> None:
        for job in map(parse_replication_job, reader.get("replication", f"/nodes/{node}/replication") or ()):
            if job.id in nodes and job.fail_count and not job.disabled and not job.running:
                failing.add(job.id)

    with Reader(session) as reader:
        reader.each([partial(read_node, node) for node in sorted(set(nodes.values()))])
    return [replica for replica in read_verdicts(session, failing).values() if why_not_repaired(replica)]


def _broken_replica_row(guest: Guest, replica: Replica, why: str) -> dict[str, Any]:
    return {
        "guest": guest.vmid,
        "label": guest.label,
        "job": replica.job.id,
        "target": replica.node,
        "has_copy": replica.can_start_guest,
        "why": why,
    }
