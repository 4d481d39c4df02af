# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The HA rules of a policy. A rule drops a node before its replica goes, and gains one after its first copy."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

from ...api import read
from ...api.errors import ApiError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.ha.ha_config import our_rules
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...planning.replication.failover import Copies, plan_failover
from ...planning.replication.ha_rules import HaJudgement, plan_replica_ha_rules
from ...planning.replication.replica_set import GuestPlan
from ..snapshot.collect import start_obstacles
from .ha_rules import HaSettings, delete_interim_group, read_ha, write_rules


@dataclass
class PolicyRules:
    """Judges and writes the rules of one run.

    :ivar start: HA's settings before the run.
    :ivar plans: the plans of all guests before the run.
    :ivar creates: whether rules are written, or in check mode would be. Otherwise they are only proposed.
    :ivar made: the names of the rules that were written.
    """

    session: Session
    start: HaSettings
    plans: Sequence[GuestPlan]
    creates: bool
    made: list[str] = field(default_factory=list)
    _states: dict[str, ReplicationJob] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self._now = self.start
        self._ours = our_rules(self.start.rules)
        self._managed = {item.sid for item in self.start.resources if item.state != "ignored"}
        of_others = (rule for rule in self.start.rules if rule.nodes and not (rule.disabled or rule.is_for_replicas))
        self._ruled = self._managed.difference(*(rule.sids for rule in of_others)) if self.creates else set()
        self._read_states([plan for plan in self.plans if self._may_grow(plan)])

    def _may_grow(self, plan: GuestPlan) -> bool:
        rule = self._ours.get(plan.guest.sid)
        return plan.guest.sid in self._ruled and (rule is None or not rule.nodes.keys() >= set(plan.targets))

    def note_states(self, jobs: Iterable[ReplicationJob]) -> None:
        """Take note of how these jobs are doing now."""
        self._states |= {job.id: job for job in jobs}

    def _read_states(self, plans: Collection[GuestPlan]) -> None:
        """Ask the nodes of these guests how their jobs are doing."""
        vmids = {plan.guest.vmid for plan in plans}
        for node in sorted({plan.guest.node for plan in plans if plan.online(plan.guest.node)}):
            with ignoring(ApiError):
                self.note_states(job for job in read.replication_on(self.session, node) if job.guest in vmids)

    def with_removals_held(self, plans: Sequence[GuestPlan]) -> list[GuestPlan]:
        """Return the plans, in which the replicas stay that a guest's rule still needs."""
        losing = (plan for plan in plans if plan.removed and plan.guest.sid in self._ruled)
        held = {plan.guest.vmid for plan in losing if not plan_failover(self._copies(plan), None).may_go}
        return [replace(plan, awaits_rule=True) if plan.guest.vmid in held else plan for plan in plans]

    def without_failover(self, plans: Iterable[GuestPlan]) -> dict[int, list[ReplicationJob]]:
        """Return by VMID the jobs without whose first copy HA can recover their guest nowhere."""
        found = {}
        for plan in (plan for plan in plans if plan.guest.sid in self._ruled and plan.online(plan.guest.node)):
            copies, rule = self._copies(plan), self._ours.get(plan.guest.sid)
            named = copies.kept.intersection(rule.nodes if rule is not None else copies.failed)
            jobs = [job for job in plan.jobs_afterwards if job.target in copies.coming - named]
            if jobs and not copies.complete and not any(map(plan.online, named)):
                found[plan.guest.vmid] = jobs
        return found

    def write(self, plans: Iterable[GuestPlan]) -> None:
        """Give these guests the rules that their copies allow now."""
        if self.creates and (written := write_rules(self.session, self._judge(plans, self._now, {}), self._now)):
            self._now = read_ha(self.session)
            in_use = {rule.id for rule in self._now.rules if rule.sids}
            emptied = {rule.id for rule in self._now.rules} - in_use - {rule.id for rule in self.start.rules}
            if interim := sorted(emptied.intersection(self.made)):
                for name in interim:
                    delete_interim_group(self.session, name)
                self._now = read_ha(self.session)
            self.made = [name for name in dict.fromkeys([*self.made, *written]) if name in in_use]

    def compared_with_start(self, plans: Iterable[GuestPlan], foreseen: Mapping[int, Collection[str]]) -> HaJudgement:
        """Return how the rules before the run differ from those that these guests need.

        :param foreseen: by VMID, the only nodes that will have a copy. For rules that are only proposed, all do.
        """
        return self._judge(plans, self.start, foreseen)

    def _judge(
        self, plans: Iterable[GuestPlan], ha: HaSettings, foreseen: Mapping[int, Collection[str]]
    ) -> HaJudgement:
        copies = {}
        for plan in (plan for plan in plans if plan.guest.sid in self._managed and plan.replicas):
            now = self._copies(plan)
            if not self.creates or plan.guest.vmid in foreseen:
                made = frozenset(foreseen[plan.guest.vmid]) if self.creates else now.wanted
                now = replace(now, complete=made, working=made, coming=now.coming - made)
            elif not plan.wait_before_removal and not plan.migrating:
                now = replace(now, complete=now.complete & now.wanted)
            if now.wanted:
                copies[plan.guest.sid] = now
        members = self.plans[0].nodes if self.plans else ()
        return plan_replica_ha_rules(copies, ha.resources, ha.rules, members, self._starts if self.creates else None)

    def _copies(self, plan: GuestPlan) -> Copies:
        """Return where a guest's data is, by the states of its jobs, and before a removal by their verdicts."""
        states = {job.id: self._states[job.id] for job in plan.wanted if job.id in self._states}
        # No guest has come from the target of a job that this run creates.
        offline = [job.target for job in plan.before.values() if not plan.online(job.target)]
        jobs = {**plan.before, **states}.values()
        copies = Copies.of(plan.guest.node, jobs, plan.jobs_afterwards, offline, self._ours.get(plan.guest.sid))
        if plan.removed:
            return replace(
                copies, working=copies.complete.intersection(job.target for job in plan.kept if plan.takes_over(job))
            )
        return copies

    @cached_property
    def _starts(self) -> ClusterState:
        return ClusterState(start_obstacles=start_obstacles(self.session, [plan.guest for plan in self.plans]))
