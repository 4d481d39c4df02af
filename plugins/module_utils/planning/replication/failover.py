# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which nodes our HA rule names for a guest, and which of its replicas may go."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass
from typing import NamedTuple

from ...model.ha.ha_config import HaRule
from ...model.replication.jobs import ReplicationJob
from ...model.verdicts.replica import has_failed_over


@dataclass(frozen=True, slots=True)
class Copies:
    """A guest's node, and the other nodes that have its data or are to have it.

    :ivar complete: the nodes that have a copy.
    :ivar working: those of them whose job is known to keep it current.
    :ivar coming: the nodes whose first copy is on its way.
    :ivar kept: the wanted nodes that have a job already. After a failover, no job shows its copy until it has run.
    :ivar failed: those of them that are dead, and from which the guest may have failed over.
    """

    node: str
    wanted: frozenset[str]
    complete: frozenset[str]
    working: frozenset[str]
    coming: frozenset[str] = frozenset()
    kept: frozenset[str] = frozenset()
    failed: frozenset[str] = frozenset()

    @classmethod
    def of(
        cls,
        node: str,
        jobs: Iterable[ReplicationJob],
        staying: Collection[ReplicationJob],
        offline: Collection[str] = (),
    ) -> Copies:
        """Return what the states of a guest's jobs show. A job of unknown state may have a copy.

        :param staying: the jobs that the guest is to have, with their wanted settings.
        """
        jobs = [job for job in jobs if not job.removing]
        complete = frozenset(job.target for job in jobs if not job.has_never_run_here)
        working = frozenset(job.target for job in jobs if job.last_sync and not (job.fail_count or job.disabled))
        coming = frozenset(job.target for job in staying if not job.disabled) - complete
        wanted = frozenset(job.target for job in staying)
        kept = wanted.intersection(job.target for job in jobs)
        failed = kept.intersection(job.target for job in jobs if has_failed_over(job, offline))
        return cls(node, wanted, complete, working=working, coming=coming, kept=kept, failed=failed)


class Failover(NamedTuple):
    """The nodes that the rule names now, and the replicas that may go once it does."""

    nodes: frozenset[str]
    may_go: frozenset[str]


def plan_failover(copies: Copies, rule: HaRule | None, can_start: Callable[[str], bool] = lambda _: True) -> Failover:
    """Return the failover that a guest can have now. Old replicas serve until those that replace them work.

    :param rule: our rule, if the guest has one.
    :param can_start: whether the guest could start on a node. It is only asked about nodes that the rule lacks.
    """
    waits = copies.coming or (copies.wanted and copies.wanted.isdisjoint(copies.working))
    staying = copies.complete if waits else copies.complete & copies.wanted
    may_go = copies.complete - staying
    if rule is None:
        return Failover(frozenset({copies.node, *filter(can_start, staying | copies.failed)}), may_go)
    named = frozenset(rule.nodes)
    staying |= named & copies.kept
    lacking = (staying & copies.working) - named
    if named - staying == {copies.node} and any(map(rule.has_lost, lacking)):
        # Somebody has narrowed it.
        return Failover(named, may_go)
    return Failover(frozenset({copies.node, *(named & staying), *filter(can_start, lacking)}), may_go)
