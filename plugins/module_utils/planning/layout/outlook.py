# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the steps of a layout cost, and the lines that show them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from ...common.quantity import format_duration, format_size, join_with_and, singular_or_plural
from ...model.cluster.resources import Guest
from ...model.cluster.thresholds import Thresholds
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.replica import replicated_disks
from ..placement.cost import Cost
from ..placement.estimate import Rates
from ..replication.failover import failover_ranks
from ..replication.replica_set import JobChange, describe_job, describe_overwritten_copy
from .steps import LayoutStep, Operation

UNTIL_A_RUN_S = 60.0
"""Runs of jobs start at full minutes."""
USUALLY_UNTIL_A_RUN_S = 35.0
"""The mean of that wait, and of the time until a poll has seen the end of the run."""


@dataclass(frozen=True, slots=True)
class JudgedStep:
    """A step that has passed its checks.

    :ivar node: where the guest is before the step.
    :ivar exposed_s: how long HA cannot recover the guest during this step, although it could at the start.
    :ivar changes: whether the step changes something. Otherwise it only waits for jobs, or reports on them.
    :ivar lent_rate: the MB/s to which the task limits the copies of jobs without a rate; 0 if it does not.
    :ivar network_rate: the bytes a second that are assumed between nodes; 0 if the step sends nothing.
    :ivar full_copies: the disks of a linked clone that no longer share data with their template.
    :ivar settings: the schedule and rate that the step gives the job to each node, in words.
    """

    step: LayoutStep
    node: str
    cost: Cost = field(default_factory=Cost)
    exposed_s: float = 0.0
    changes: bool = True
    lent_rate: int = 0
    network_rate: float = 0.0
    full_copies: tuple[str, ...] = ()
    settings: Mapping[str, str] = field(default_factory=dict)

    @property
    def what(self) -> str:
        step = self.step
        names = [f"{node} ({self.settings[node]})" if node in self.settings else node for node in step.nodes]
        nodes = join_with_and(names) if names else ""
        match step.action:
            case Operation.MOVE_DISKS:
                sources = singular_or_plural(step.disks, "its source", "their sources")
                clone = ", which makes the linked clone a full copy" if self.full_copies else ""
                return f"move {join_with_and(step.disks)} to {step.storage}, and delete {sources}{clone}"
            case Operation.MIGRATE:
                return f"migrate from {self.node} to {nodes}" + (f", onto {step.storage}" if step.storage else "")
            case Operation.REPLICATE:
                return f"run the failing replication to {nodes}" if step.retries else f"replicate to {nodes}"
            case Operation.REMOVE_REPLICAS:
                return f"delete the {singular_or_plural(step.nodes, 'replica', 'replicas')} on {nodes}"
        return f"restrict HA to {nodes}" if step.nodes else "remove its HA rule"

    @property
    def line(self) -> str:
        """The step with its data, time and downtime."""
        cost, parts = self.cost, []
        if cost.seconds:
            parts += [format_size(cost.bytes), f"about {format_duration(cost.seconds)}"]
        if self.lent_rate:
            parts.append(f"first copy limited to {self.lent_rate} MB/s for corosync")
        if cost.downtime_s:
            parts.append(f"down for about {format_duration(cost.downtime_s)}")
        if self.exposed_s:
            parts.append(f"no failover for about {format_duration(self.exposed_s)}")
        return f"{self.what}: {', '.join(parts)}" if parts else self.what

    def as_dict(self) -> dict[str, Any]:
        return {
            "action": self.step.action.value,
            "what": self.what,
            "bytes": self.cost.bytes,
            "duration_s": round(self.cost.seconds),
            "downtime_s": round(self.cost.downtime_s),
            "no_failover_s": round(self.exposed_s),
        }


def describe_speeds(steps: Sequence[JudgedStep]) -> str:
    """Return the sentence on the speeds by which the times of a plan are estimated; empty if it copies nothing."""
    copying = [judged for judged in steps if judged.changes and judged.cost.bytes]
    of_moves = [judged.cost.rate for judged in copying if judged.step.action is Operation.MOVE_DISKS]
    of_network = [judged.network_rate for judged in copying if judged.network_rate]
    named = ((of_moves, "for disk moves"), (of_network, "between nodes"))
    speeds = [f"{max(rates) / 1e6:.0f} MB/s {where}" for rates, where in named if rates]
    return f"The times assume up to {join_with_and(speeds)}. Slower storage takes longer." if speeds else ""


def describe_settings(changes: Iterable[JobChange]) -> dict[str, str]:
    """Return by target the settings of the jobs that are created, and the old and new ones of those that change."""
    texts = {}
    for change in changes:
        if change.after is not None:
            jobs = filter(None, (change.before, change.after))
            settings = " → ".join(describe_job(replace(job, comment=None)) for job in jobs)
            texts[change.after.target] = settings + describe_overwritten_copy(change)
    return texts


def cost_of_copies(
    state: ClusterState, guest: Guest, jobs: Sequence[ReplicationJob], keys: Collection[str] | None = None
) -> Cost:
    """Return the cost of a first copy by each of these jobs. A node runs its jobs one after the other.

    :param keys: the disks that are copied; None for all.
    """
    config = state.config(guest.vmid)
    if not jobs or config is None:
        return Cost()
    disks = (disk for disk in replicated_disks(state, guest.vmid) if keys is None or disk.key in keys)
    size = sum(config.used.get(disk.key, disk.size or 0) for disk in disks)
    link = Rates.of(state, Thresholds()).rate
    seconds = sum(size / min(link, job.rate * 1e6 if job.rate else link) for job in jobs)
    return Cost(size * len(jobs), UNTIL_A_RUN_S + seconds, link)


def seconds_until_first_copy(
    state: ClusterState, guest: Guest, jobs: Sequence[ReplicationJob], keys: Collection[str] | None = None
) -> float:
    """Return how long a guest usually waits until the first of these jobs has copied these disks."""
    ranks = failover_ranks(jobs, state.rules_of(guest.sid), rule_follows=True)
    first = sorted(jobs, key=lambda job: ranks[job.id])[:1]
    copy = cost_of_copies(state, guest, first, keys)
    return copy.seconds - UNTIL_A_RUN_S + USUALLY_UNTIL_A_RUN_S if copy.seconds else 0.0
