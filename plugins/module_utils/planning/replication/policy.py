# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a policy means for each guest: its set of nodes, and schedules that do not all start at once."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...common.grouped import group_by_key
from ...model.cluster.resources import Guest, Node
from ...model.replication.jobs import ReplicationJob
from ...model.replication.schedule import parse_schedule
from .replica_set import GuestPlan, Settings, effective_jobs, plan_guest_jobs
from .schedule_spread import Key, WantedJob, spread_schedules


@dataclass(frozen=True, slots=True)
class PolicyRule:
    """A rule of a replication policy: the nodes with a guest's data, and the settings of its jobs.

    :ivar sets: the sets of nodes. A guest uses the set with its node; if there is only one set, it always uses that.
    :ivar spread: whether to shift the schedule so that the jobs of a node do not all start in the same minute.
    :ivar per_replica: settings of the jobs to some nodes, instead of ``settings``.
    :ivar removes: whether jobs to nodes outside the guest's set are removed.
    :ivar names_guests: whether the rule picks guests by ID, name, tag or pool. Otherwise it is for all others.
    """

    name: str
    sets: tuple[tuple[str, ...], ...]
    settings: Settings = field(default_factory=Settings)
    spread: bool = True
    per_replica: Mapping[str, Settings] = field(default_factory=dict)
    removes: bool = True
    names_guests: bool = False

    def replicas(self, node: str) -> tuple[str, ...]:
        """Return the nodes that should have the data of a guest on ``node``; none if it is in no set."""
        if len(self.sets) == 1:
            return self.sets[0]
        return next((nodes for nodes in self.sets if node in nodes), ())

    def is_met(self, settings: Settings, job: ReplicationJob) -> bool:
        """Return whether a job has the settings. If the rule spreads, its schedule may be shifted."""
        if self.spread and settings.schedule is not None:
            wanted, found = parse_schedule(settings.schedule), parse_schedule(job.schedule)
            if wanted is not None and found is not None and found.shift_from(wanted) is not None:
                settings = replace(settings, schedule=None)
        return settings.applied(job) == job

    def by_target(self, node: str, jobs: Iterable[ReplicationJob]) -> dict[str, Settings]:
        """Return the settings for each target of a guest on ``node``.

        A job keeps its settings when a move reverses it, so after some moves any target can have any of them.
        """
        replicas = self.replicas(node)
        found = {name: self.per_replica.get(name, self.settings) for name in replicas if name != node}
        if not self.per_replica:
            return found
        if node in replicas and node in self.per_replica:
            usual = next(name for name in found if name not in self.per_replica)
            found[usual] = self.per_replica[node]
        taken = self._match_jobs_to_settings(found, [job for job in jobs if job.target in found])
        free = [name for name in found if name not in taken]
        waiting = [name for name in found if name not in taken.values()]
        taken |= {name: name for name in free if name in waiting}
        taken |= zip(sorted({*free} - {*waiting}), sorted({*waiting} - {*free}), strict=True)
        return {target: found[name] for name, target in taken.items()}

    def _match_jobs_to_settings(
        self, offered: Mapping[str, Settings], jobs: Sequence[ReplicationJob]
    ) -> dict[str, str]:
        """Return, for as many of the settings as possible, the target of a job that has them."""
        holders: dict[str, ReplicationJob] = {}

        def place(job: ReplicationJob, tried: set[str]) -> bool:
            """Assign a job to settings that it has, reassigning other jobs if needed; return whether it worked."""
            for name in sorted(offered, key=lambda name: name != job.target):
                if name not in tried and self.is_met(offered[name], job):
                    tried.add(name)
                    if name not in holders or place(holders[name], tried):
                        holders[name] = job
                        return True
            return False

        for job in jobs:
            place(job, set())
        return {name: job.target for name, job in holders.items()}


def plan_policy(
    guests: Iterable[Guest],
    rules: Mapping[int, PolicyRule],
    jobs: Iterable[ReplicationJob],
    refused: Mapping[int, frozenset[str]],
    nodes: Mapping[str, Node],
) -> list[GuestPlan]:
    """Plan the jobs of each guest that has a rule.

    The jobs of guests that are in no set stay as they are.

    :param rules: the replication rule of each guest, by VMID.
    :param refused: nodes to which no job of a guest is created or enabled, by VMID.
    :param nodes: the nodes of the cluster, by name.
    """
    of_guest = group_by_key((job.guest, job) for job in jobs)
    plans = []
    wanted: dict[Key, Settings] = {}
    for guest in guests:
        rule = rules.get(guest.vmid)
        if rule is not None:
            replicas = rule.replicas(guest.node)
            guest_jobs = of_guest.get(guest.vmid, ())
            refused_nodes = refused.get(guest.vmid, frozenset())
            remove = None if replicas and rule.removes else ()
            item = plan_guest_jobs(
                guest, replicas, guest_jobs, Settings(enabled=None), nodes, remove=remove, refused=refused_nodes
            )
            plans.append(item)
            held = {job.target for job in item.held}
            for target, settings in rule.by_target(guest.node, effective_jobs(guest_jobs, guest.node)).items():
                if target not in held:
                    wanted[guest.vmid, target] = (
                        replace(settings, enabled=None) if target in refused_nodes else settings
                    )
    schedules = _spread_schedules(rules, plans, of_guest, wanted)

    def settled(job: ReplicationJob) -> ReplicationJob:
        """Return a job with its wanted settings and its spread schedule applied."""
        key = (job.guest, job.target)
        if key not in wanted:
            return job
        return replace(wanted[key], schedule=schedules.get(key, wanted[key].schedule)).applied(job)

    return [replace(item, after={id: settled(job) for id, job in item.after.items()}) for item in plans]


def _spread_schedules(
    rules: Mapping[int, PolicyRule],
    plans: Collection[GuestPlan],
    of_guest: Mapping[int, Iterable[ReplicationJob]],
    settings: Mapping[Key, Settings],
) -> dict[Key, str]:
    """Return the schedules of the jobs whose rule spreads them."""
    wanted: dict[str, WantedJob] = {}
    planned = {item.guest.vmid for item in plans}
    others = [job for vmid, jobs in of_guest.items() if vmid not in planned for job in jobs]
    for item in plans:
        for job in item.after.values():
            key, present = (job.guest, job.target), item.before.get(job.id)
            job_settings = settings.get(key, Settings(enabled=None))
            # Without a schedule in the rule, existing jobs keep theirs.
            schedule = job_settings.schedule or (None if present else job.schedule)
            if rules[job.guest].spread and schedule is not None:
                wanted[job.id] = WantedJob(
                    key, node=item.guest.node, schedule=schedule, present=present.schedule if present else None
                )
            else:
                others.append(replace(job_settings.applied(job), source=item.guest.node, removing=job.removing))
    fixed = [(job.source, job.schedule) for job in others if not job.disabled and job.removing is None]
    return spread_schedules(wanted.values(), fixed)
