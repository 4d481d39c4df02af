# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The data and time of a layout's disk moves and first copies, and how long HA cannot recover the guest meanwhile."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from ...checks.corosync_link import FLOODED
from ...model.cluster.resources import Guest
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.replica import replicated_disks
from ...planning.layout.outlook import USUALLY_UNTIL_A_RUN_S, JudgedStep, cost_of_copies, seconds_until_first_copy
from ...planning.layout.steps import LayoutStep
from ...planning.placement.cost import cost_of_copy
from ...planning.replication.safe_rate import with_lent_rates
from ...planning.storage.copy_points import between_copies
from ..storage.replicas import is_awaited
from ..storage.work import DiskStep, DiskWork


@dataclass(frozen=True, slots=True)
class StepCosts:
    """Estimates one step.

    :ivar state: the cluster, in which the disks of the step have moved already.
    :ivar may_lend_rate: whether the user has left the rate of the jobs open.
    """

    state: ClusterState
    guest: Guest
    accept: Collection[str]
    may_lend_rate: bool = True

    def of_jobs(self, step: LayoutStep, first: Sequence[ReplicationJob], *, is_exposed: bool) -> JudgedStep:
        """Return a step that changes jobs, or removes them.

        :param first: the jobs that make their first copy.
        :param is_exposed: whether the guest has no failover before the step.
        """
        limited = self._with_lent_rates(first, None)
        until_failover_s = seconds_until_first_copy(self.state, self.guest, limited) or USUALLY_UNTIL_A_RUN_S
        cost = cost_of_copies(self.state, self.guest, limited)
        return JudgedStep(
            step,
            self.guest.node,
            cost,
            network_rate=cost.rate,
            exposed_s=until_failover_s if is_exposed else 0.0,
            lent_rate=_lent_rate(first, limited),
        )

    def of_moves(
        self, step: LayoutStep, work: DiskWork, jobs: Sequence[ReplicationJob], *, is_exposed: bool
    ) -> JudgedStep:
        """Return a step that moves disks. No replica has a disk from its arrival until a job has run."""
        state, guest = self.state, self.guest
        on_zfs = {disk.key for disk in replicated_disks(state, guest.vmid)}
        gets_copies = bool(jobs) and is_awaited(guest, self.accept)
        cost, exposed_s, lent_rate, network_rate = work.cost, 0.0, 0, 0.0
        for group in between_copies(work.steps, lambda move: gets_copies and work.is_worth_a_copy_before(move)):
            new = [move for move in group if move.disk.key in on_zfs and not move.renamed]
            if is_exposed:
                exposed_s += _seconds_of(work, group)
            elif new:
                exposed_s += _seconds_of(work, group[group.index(new[0]) + 1 :])
            if new and jobs:
                keys = [move.disk.key for move in new]
                limited = self._with_lent_rates(jobs, keys)
                copies = cost_of_copies(state, guest, limited, keys)
                cost = replace(cost, bytes=cost.bytes + copies.bytes, seconds=cost.seconds + copies.seconds)
                exposed_s += seconds_until_first_copy(state, guest, limited, keys)
                lent_rate = lent_rate or _lent_rate(jobs, limited)
                network_rate = copies.rate
                is_exposed = False
        return JudgedStep(step, guest.node, cost, exposed_s=exposed_s, lent_rate=lent_rate, network_rate=network_rate)

    def _with_lent_rates(
        self, jobs: Sequence[ReplicationJob], keys: Collection[str] | None
    ) -> Sequence[ReplicationJob]:
        may_lend = self.may_lend_rate and FLOODED.id not in self.accept and self.state.knows("node_facts")
        return with_lent_rates(self.state, jobs, keys) if jobs and may_lend else jobs


def _seconds_of(work: DiskWork, moves: Sequence[DiskStep]) -> float:
    return cost_of_copy(sum(move.bytes for move in moves), None, work.limit).seconds


def _lent_rate(jobs: Sequence[ReplicationJob], limited: Sequence[ReplicationJob]) -> int:
    """Return the lowest rate that one of the jobs has only for its first copy; 0 if none has."""
    return min((int(lent.rate or 0) for job, lent in zip(jobs, limited, strict=True) if lent != job), default=0)
