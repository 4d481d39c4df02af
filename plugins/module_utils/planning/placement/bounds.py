# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lower bounds of the moves, bytes and time of a plan. They never exceed what the best plan needs."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence

from ...model.moves.move import MoveFacts
from .estimate import Rates, estimate_move
from .moves import MoveBuilder
from .plan import ParallelLimits
from .schedule import Job
from .steps import job_of


def cheapest_moves(movers: MoveBuilder, planned: Iterable[MoveFacts], rates: Rates) -> dict[int, Job]:
    """Return the cheapest way for each guest: to a replica if there is one. All other targets cost the same."""
    state = movers.state
    found: dict[int, Job] = {}
    for move in planned:
        replicas = filter(None, map(state.node, sorted(state.replicas_of(move.guest))))
        ways = [move if node.name == move.target.name else movers.move(move.guest, node) for node in replicas]
        jobs = (job_of(facts, estimate_move(facts, rates), rates) for facts in ways or [move])
        found[move.guest.vmid] = min(jobs, key=lambda job: job.bytes)
    return found


def seconds_at_least(least: Collection[Job], rates: Rates, limits: ParallelLimits) -> float:
    """Return a lower bound of the time for moves that all leave the same node.

    It follows from the node's link, its slots, the HA manager's workers and the longest move.
    """
    if not least:
        return 0.0
    slots = min((limit for limit in (limits.source, limits.cluster) if limit), default=len(least))
    managed = [item.alone(rates) for item in least if item.ha]
    alone = [item.alone(rates) for item in least]
    by_link = sum(item.bytes for item in least) / max(rates.link_of(item.source) for item in least)
    by_link += min(item.lead for item in least) + min(item.tail for item in least)
    by_slots = sum(alone) / slots
    by_manager = sum(managed) / min(slots, rates.workers)
    return max(by_link, by_slots, by_manager, *alone)


def unavoidable_extra_moves(
    choices: Mapping[tuple[str, frozenset[str]], int], worked: Sequence[str], safe: frozenset[str]
) -> int:
    """Return how many moves beyond one per guest are needed in any order of nodes.

    The node that comes first can only send its guests to nodes whose turn is still to come. And where two nodes can
    only send guests to each other, the one that comes first sends them twice.

    :param choices: the number of guests for each pair of a node and the nodes where its guests may go.
    :param worked: nodes that are restarted.
    :param safe: nodes that are never restarted, or are done already.
    """
    if not worked:
        return 0
    restarted = frozenset(worked)
    without_safe_target: dict[str, int] = dict.fromkeys(worked, 0)
    pairs: dict[frozenset[str], dict[str, int]] = {}
    for (node, nodes), count in choices.items():
        if node not in restarted or nodes & safe:
            continue
        without_safe_target[node] += count
        inside = nodes & restarted
        if len(inside) == 1:
            pair = frozenset((node, *inside))
            counts = pairs.setdefault(pair, {})
            counts[node] = counts.get(node, 0) + count
    by_pairs = sum(min(pair.get(node, 0) for node in nodes) for nodes, pair in pairs.items())
    return max(min(without_safe_target.values()), by_pairs)
