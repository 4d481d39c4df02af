# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps ``apply`` from costing a guest its failover: a replica only goes when HA's rules no longer name its node."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial

from ...checks.finding import Finding
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import NODES, HaRule
from ...model.state import ClusterState
from ...planning.drift.replicas import Replicas
from ...planning.replication.failover import Copies, plan_failover
from ...planning.replication.risks import ReplicaChange, lost_failovers, wrong_choices_by_rules
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from .run import DONE, PLANNED, ApplyRun, ApplyStep


@dataclass(slots=True)
class HeldRemovals:
    """The removals of replicas that HA needs with its present rules. They come after all steps that write rules."""

    run: ApplyRun
    _steps: dict[ApplyStep, tuple[ClusterState, ReplicaChange]] = field(default_factory=dict)
    _nodes: dict[int, dict[ApplyStep, Collection[str]]] = field(default_factory=dict)

    def hold(self, step: ApplyStep, state: ClusterState, change: ReplicaChange, nodes: Collection[str]) -> None:
        """Keep a step that removes the replicas on these nodes.

        :param state: the cluster with its present rules, and the guest's configuration.
        """
        self._steps[step] = (state, change)
        self._nodes.setdefault(change.guest.vmid, {})[step] = nodes

    def nodes_of(self, vmid: int) -> set[str]:
        """Return the nodes whose replicas of a guest are to go, before its migration and after it."""
        steps = self._nodes.get(vmid, {})
        return {node for step, nodes in steps.items() if step.state in (PLANNED, DONE) for node in nodes}

    def release(self, rules: Collection[HaRule], writing: Mapping[ApplyStep, HaRule]) -> list[ApplyStep]:
        """Return the steps. Each waits for its guest's new rule, or is impossible if HA would still need the replica.

        :param rules: the HA rules after all steps.
        :param writing: the possible steps that write HA rules, each with its rule.
        """
        for step, (state, change) in self._steps.items():
            if refusal := unaccepted_refusal(self.run, lost_failovers(state, [change], rules)):
                step.why = step.why or refusal
            else:
                step.depend_on(other for other, rule in writing.items() if change.guest.sid in rule.sids)
        return list(self._steps)


def must_wait_for_successor(item: Replicas, offline: Collection[str]) -> bool:
    """Return whether a guest's extra replicas have to stay, although all its wanted jobs that can run have run."""
    able = (job for job in item.wanted_jobs.values() if job.target not in offline and not job.disabled)
    after_runs = {job.target: replace(job, last_sync=1) for job in able}
    copies = Copies.of(item.guest.node, {**item.jobs, **after_runs}.values(), item.wanted_jobs.values())
    copies = replace(copies, working=copies.working.difference(offline), coming=frozenset())
    return not copies.complete.intersection(item.extra) <= plan_failover(copies, None).may_go


def failover_refusal(run: ApplyRun, state: ClusterState, wanted: HaRule, others: Mapping[str, HaRule]) -> str:
    """Return why a node affinity rule must not be written: HA could then choose a node without a guest's disks."""
    if wanted.type != NODES:
        return ""
    guests = list(filter(None, map(state.guest_of, wanted.sids)))
    rules = {**others, wanted.id: wanted}.values()
    return unaccepted_refusal(run, wrong_choices_by_rules(with_configs(run, state, guests), guests, rules))


def with_configs(run: ApplyRun, state: ClusterState, guests: Iterable[Guest]) -> ClusterState:
    """Return the state with the configurations of the HA-managed ones among these guests."""
    managed = frozenset(guest.vmid for guest in guests if guest.managed)
    if not managed:
        return state
    wanted = SnapshotParts(frozenset({"guest_configs"}), Selector(managed))
    found = run.session.retry(partial(collect_snapshot, run.session, wanted))
    return replace(state, guest_configs=found.guest_configs, unknown=(*state.unknown, *found.unknown))


def unaccepted_refusal(run: ApplyRun, findings: Iterable[Finding]) -> str:
    """Return the first finding that is not accepted, as a sentence; empty if there is none."""
    unaccepted = (found for found in findings if found.id not in run.accept)
    return next((f"{found.message} ({found.id}); {found.remedy}." for found in unaccepted), "")
