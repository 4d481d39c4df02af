# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which limits do not hold for the migrations that HA starts by itself, in maintenance mode or for a rule."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Sequence

from ...checks.finding import Finding
from ...checks.ha_limits import IGNORED, ignored_limits_finding
from ...common.grouped import group_by_key
from ...model.cluster.options import ClusterOptions
from ...model.moves.move import Mode
from ...model.state import ClusterState
from .plan import How, Move, ParallelLimits
from .policy import Policy

_UNREQUESTED = (How.MAINTENANCE, How.FAILBACK)


def batches_of_ha(moves: Iterable[Move]) -> list[list[Move]]:
    """Return the groups of moves that HA starts together: those of one switch of maintenance mode, and partners."""
    unrequested = []
    requested = []
    for move in moves:
        if move.how in _UNREQUESTED:
            unrequested.append(((move.step, move.how), move))
        else:
            requested.append(((move.step, move.leader or move.guest), move))
    partners = [group for group in group_by_key(requested).values() if any(move.leader for move in group)]
    return [*group_by_key(unrequested).values(), *partners]


def running_at_once(state: ClusterState, sources: Iterable[str]) -> list[int]:
    """Return how many migrations HA runs at a time from each node. ``sources`` has the node of each guest."""
    workers = (state.options or ClusterOptions()).max_workers
    return [min(count, workers) for count in Counter(sources).values()]


def exceeded_limits(state: ClusterState, sources: Collection[str], limits: ParallelLimits) -> list[str]:
    """Return the limits that the user has set, and that HA exceeds if it sends guests of these nodes to one target."""
    counts = running_at_once(state, sources)
    return limits_below(limits, from_one_node=max(counts, default=0), in_all=sum(counts))


def limits_below(limits: ParallelLimits, *, from_one_node: int, in_all: int) -> list[str]:
    """Return the limits that the user has set, and that so many migrations to one target exceed."""
    usual = ParallelLimits()
    rows = (
        ("parallel", limits.source, usual.source, from_one_node),
        ("parallel_target", limits.target, usual.target, in_all),
        ("parallel_cluster", limits.cluster, usual.cluster, in_all),
    )
    return [name for name, limit, default, count in rows if limit != default and 0 < limit < count]


def ignored_limit_findings(moves: Iterable[Move], state: ClusterState, policy: Policy) -> list[Finding]:
    """Return the warning about the limits that do not hold for some moves of a plan, unless it was accepted."""
    options: set[str] = set()
    concerned: list[Move] = []
    for batch in batches_of_ha(moves):
        if ignored := _ignored_options(batch, state, policy):
            options.update(ignored)
            concerned += [move for move in batch if move.how is not How.REQUEST]
    if not options or IGNORED.id in policy.judge.accept:
        return []
    labels = list(dict.fromkeys(move.label for move in concerned))
    only_partners = all(move.how is How.AS_PARTNER for move in concerned)
    return [ignored_limits_finding(labels, sorted(options), only_partners=only_partners)]


def _ignored_options(batch: Sequence[Move], state: ClusterState, policy: Policy) -> list[str]:
    options = exceeded_limits(state, [move.source for move in batch], policy.limits)
    if any(move.mode is Mode.ONLINE and move.how in _UNREQUESTED for move in batch):
        options += policy.judge.live_options
    return options
