# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans the moves of chosen guests to chosen nodes. It spreads and orders them; each move is judged when it starts."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from ...checks.nodes import drained_nodes
from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...model.state import ClusterState
from .affinity import Affinity
from .budgets import budgets_of
from .capacity import resources_for_move
from .choice import log_choices
from .estimate import Rates
from .moves import MoveBuilder, find_node
from .placed import PlacedGuest
from .plan import How, Plan, Step, StepKind
from .policy import Policy
from .steps import schedule_moves
from .targets import TargetSearch
from .versions import node_versions


def plan_spread(
    state: ClusterState,
    guests: Sequence[Guest],
    policy: Policy,
    leaders: Mapping[int, int],
    *,
    restart: bool = False,
    in_order: bool = False,
) -> Plan:
    """Return a plan with a move for each guest, to the nodes in ``policy.to``.

    A guest for which the planner finds no place gets those nodes in their given order, so that its move says why.

    :param leaders: for each guest that HA takes along, the VMID of the one whose migration is requested.
    :param restart: whether VMs that run are shut down for their move.
    :param in_order: whether all guests get the nodes in their given order.
    """
    targets = policy.to or ()
    chosen = _choose_targets(state, guests, policy) if len(targets) > 1 and not in_order else {}
    movers = MoveBuilder(state, policy.judge)
    placed = []
    for guest in guests:
        found = chosen.get(guest.vmid)
        target, reason = (found.target, found.reason) if found else (targets[0], "")
        mode = Mode.RESTART if restart and guest.running else None
        facts = movers.move(guest, find_node(state, target), mode, others_follow=True)
        leader = leaders.get(guest.vmid)
        others = tuple(name for name in targets if name != target)
        how = How.AS_PARTNER if leader else How.REQUEST
        placed.append(
            PlacedGuest(
                movers.judge(facts), resources_for_move(facts), how=how, leader=leader, others=others, reason=reason
            )
        )
    rates = Rates.of(state, policy.judge.thresholds, is_limited=bool(policy.judge.safe_rates))
    budgets = budgets_of(state.guests, policy.max_down)
    timing = schedule_moves(placed, rates, policy.limits, budgets=budgets, safe_rates=policy.judge.safe_rates)
    log_choices(timing.moves)
    step = Step(1, "", StepKind.HOME, moves=tuple(move.id for move in timing.moves), seconds=timing.end)
    rate = rates.slowest_of(timing.moves)
    return Plan("moves", "", steps=(step,), moves=timing.moves, limits=policy.limits, rate=rate)


def _choose_targets(state: ClusterState, guests: Sequence[Guest], policy: Policy) -> dict[int, PlacedGuest]:
    """Choose targets as a drain does, for these guests only."""
    sources = sorted({guest.node for guest in guests} - set(policy.to or ()))
    if not sources:
        return {}
    others = frozenset(guest.vmid for guest in state.guests) - {guest.vmid for guest in guests}
    placing = TargetSearch(
        state,
        sources[0],
        Affinity.of(state, policy.judge),
        policy=replace(policy, exclude=others, stopped=True),
        levels=node_versions(state, releases_only=True),
        worse=drained_nodes(state),
        beside=tuple(sources[1:]),
    )
    placing.place()
    return placing.placed
