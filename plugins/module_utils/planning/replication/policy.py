# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a policy means for each guest: its set of nodes, and schedules that do not all start at once."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace

from ...model.cluster import Guest, Node
from ...model.grouped import grouped
from ...model.replication import ReplicationJob
from ...model.schedule import DEFAULT
from .replica_set import GuestPlan, Settings, plan
from .schedule_spread import Key, WantedJob, spread


@dataclass(frozen=True, slots=True)
class PolicyRule:
    """A rule of a policy.

    :ivar sets: sets of nodes. A guest uses the set with its node; if there is only one set, it always uses that.
    :ivar spread: shift the schedule so that the jobs of a node do not all start in the same minute.
    """

    name: str
    sets: tuple[tuple[str, ...], ...]
    settings: Settings = field(default_factory=Settings)
    spread: bool = True

    def replicas(self, node: str) -> tuple[str, ...]:
        """Return the nodes that should have the data of a guest on ``node``; none if it is in no set."""
        return self.sets[0] if len(self.sets) == 1 else next((nodes for nodes in self.sets if node in nodes), ())


def plan_policy(
    guests: Iterable[Guest],
    rules: Mapping[int, PolicyRule],
    jobs: Iterable[ReplicationJob],
    refused: Mapping[int, frozenset[str]],
    nodes: Mapping[str, Node],
) -> list[GuestPlan]:
    """Plan the jobs of each guest that has a rule. The jobs of guests that are in no set stay as they are.

    :param rules: by VMID. :param refused: nodes to which guests cannot be replicated, by VMID. :param nodes: by name.
    """
    of_guest = grouped((job.guest, job) for job in jobs)
    plans = []
    for guest in guests:
        rule = rules.get(guest.vmid)
        if rule is not None:
            replicas, own = rule.replicas(guest.node), of_guest.get(guest.vmid, ())
            settings = replace(rule.settings, schedule=None)
            never = refused.get(guest.vmid, frozenset())
            remove = None if replicas else ()
            plans.append(plan(guest, replicas, own, settings, nodes, remove=remove, refused=never))
    schedules = _schedules(rules, plans, of_guest)

    def scheduled(job: ReplicationJob) -> ReplicationJob:
        schedule = schedules.get((job.guest, job.target), rules[job.guest].settings.schedule)
        return Settings(schedule, enabled=None).applied(job)

    return [
        replace(item, after={id: scheduled(job) for id, job in item.after.items()}) if item.replicas else item
        for item in plans
    ]


def _schedules(
    rules: Mapping[int, PolicyRule], plans: Collection[GuestPlan], of_guest: Mapping[int, Iterable[ReplicationJob]]
) -> dict[Key, str]:
    """Return the schedules of the jobs whose rule spreads them."""
    wanted: dict[str, WantedJob] = {}
    planned = {item.guest.vmid for item in plans}
    others = [job for vmid, jobs in of_guest.items() if vmid not in planned for job in jobs]
    for item in plans:
        rule = rules[item.guest.vmid]
        for job in item.after.values():
            present = item.before.get(job.id)
            # Without a schedule in the rule, existing jobs keep theirs.
            schedule = rule.settings.schedule or (None if present else DEFAULT)
            if rule.spread and item.replicas and schedule is not None:
                key = (job.guest, job.target)
                wanted[job.id] = WantedJob(
                    key, node=item.guest.node, schedule=schedule, present=present.schedule if present else None
                )
            else:
                own = rule.settings.schedule if item.replicas else None
                others.append(replace(job, source=item.guest.node, schedule=own or job.schedule))
    fixed = [(job.source, job.schedule) for job in others if not job.disabled and job.removing is None]
    return spread(wanted.values(), fixed)
