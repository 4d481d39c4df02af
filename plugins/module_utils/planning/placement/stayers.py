# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the guests that go down with their node, once the search for targets has shown what is possible."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...model.cluster.resources import Guest
from ...model.ha.manager import MAY_START
from ...model.moves.move import Mode, MoveFacts
from ...model.verdicts.lifelines import is_lifeline
from .affinity import is_running
from .budgets import DisruptionBudget, budgets_of
from .downtime import power_times
from .estimate import Rates
from .placed import PlacedGuest
from .plan import How
from .policy import Pinned
from .shortage import ChoiceCost, RoomDemand, Shares, cost_of, share_memory
from .targets import TargetSearch
from .ways import reason_to_stay, restart_downtime_s

_DRAINED_S = 600.0
"""Seconds for which a drained node is taken to be away, to compare the downtimes of guests."""

Unit = tuple[Guest, ...]


def choose_stayers(search: TargetSearch) -> None:
    """Improve a finished search: keep the guests up that matter, and those here whose move would take longer."""
    if search.policy.pinned.shuts_down:
        _choose_by_cost(search)
    search.steer()
    _keep_those_that_ha_leaves(search)
    search.held = dict(sorted(search.held.items()))


def _keep_those_that_ha_leaves(search: TargetSearch) -> None:
    """Take back the moves of stopped guests by maintenance mode. It leaves them, even if a partner migrates."""
    for vmid, item in list(search.placed.items()):
        if item.how is How.MAINTENANCE and not item.guest.running and item.guest.hastate not in MAY_START:
            search.undo_placement(vmid)
            search.left_by_ha.add(vmid)
    new_leaders: dict[int, int] = {}
    for vmid, item in search.placed.items():
        if item.leader is not None and item.leader in search.left_by_ha:
            leader = new_leaders.setdefault(item.leader, vmid)
            search.placed[vmid] = replace(item, leader=None if leader == vmid else leader)


def _choose_by_cost(search: TargetSearch) -> None:
    budgets = _budgets(search)
    _keep_those_better_off_here(search, budgets)
    if search.lacks_room:
        before = cost_of_choice(search)
        # The checks may refuse what the numbers allow.
        with search.attempt(lambda: cost_of_choice(search) < before):
            _share_memory_again(search, budgets)
            _keep_those_better_off_here(search, budgets)


def cost_of_choice(search: TargetSearch) -> ChoiceCost:
    """Return what the restarts and the shutdowns of a finished search cost."""
    rates = Rates.of(search.state, search.policy.judge.thresholds)
    staying = [_demand(search, (guest,), [], rates) for guest in _going_down(search)]
    moving = {_demand(search, (item.guest,), [[item]], rates) for item in search.placed.values()}
    return cost_of([*staying, *moving], moving, _budgets(search))


def _budgets(search: TargetSearch) -> Sequence[DisruptionBudget]:
    return budgets_of(search.state.guests, search.policy.max_down, search.policy.failing)


def _going_down(search: TargetSearch) -> list[Guest]:
    return [held.guest for held in search.held.values() if is_running(held.guest)]


def _keep_those_better_off_here(search: TargetSearch, budgets: Sequence[DisruptionBudget]) -> None:
    """Take back the moves that keep a guest down for longer than the reboot of its node, within ``max_down``."""
    state, policy = search.state, search.policy
    restarting = [item for item in search.placed.values() if item.judged.facts.mode is Mode.RESTART]
    if not (restarting and policy.pinned is Pinned.AUTO and policy.absences):
        return
    rates = Rates.of(state, policy.judge.thresholds)

    def urgency(item: PlacedGuest) -> tuple[bool, int, float]:
        # Once the slowest guest stays, the others delay nobody by staying too.
        shutdown_s = power_times(state, item.guest).shutdown_s
        return not is_lifeline(state, item.guest), -sum(item.need.disks.values()), -shutdown_s

    for item in sorted(filter(search.moves_alone, restarting), key=urgency):
        down = _going_down(search)
        beside = [guest for guest in down if guest.node == item.guest.node]
        reason = reason_to_stay(item, policy, rates, beside)
        vmids = [guest.vmid for guest in (item.guest, *down)]
        if reason is not None and not any(budget.excess(vmids) for budget in budgets):
            search.undo_placement(item.guest.vmid)
            search.hold((item.guest,), reason)


def _share_memory_again(search: TargetSearch, budgets: Sequence[DisruptionBudget]) -> None:
    """Place the running guests again, so that those stay whose downtime matters least."""
    units: dict[Unit, str | None] = {item.why.unit: None for item in search.held.values() if is_running(item.guest)}
    for item in list(search.placed.values()):
        if item.guest.running and search.moves_alone(item) and search.has_choice((item.guest,)):
            units[item.guest,] = search.undo_placement(item.guest.vmid).target
    rates = Rates.of(search.state, search.policy.judge.thresholds)
    search.ledger.relaxed = True
    demands = []
    for unit, target in units.items():
        ways = search.mildest_ways(unit, target) if search.has_choice(unit) else []
        demands.append(_demand(search, unit, ways, rates))
    room = {node.name: max(0, search.ledger.memory_left(node.name)) for node in search.open_nodes}
    search.ledger.relaxed = False
    open_claims = [demand for demand in demands if demand.targets or search.held.keys().isdisjoint(demand.vmids)]
    _place_as_shared(search, open_claims, share_memory(demands, room, budgets))


def _place_as_shared(search: TargetSearch, demands: Sequence[RoomDemand], shares: Shares) -> None:
    """Place the guests that have got a share. The others look for a target afterwards, or for why there is none."""
    rest = []
    for demand in demands:
        unit = tuple(filter(None, map(search.state.guest, demand.vmids)))
        for guest in unit:
            search.held.pop(guest.vmid, None)
        if demand not in shares or not search.place_on(unit, shares[demand]):
            rest.append(unit)
    for unit in rest:
        search.place_unit(unit)


def _demand(search: TargetSearch, unit: Unit, ways: Sequence[Sequence[PlacedGuest]], rates: Rates) -> RoomDemand:
    """Return the size of a group of guests, and what it costs if they leave or stay.

    :param ways: the guests as placed on each node that would take them.
    """
    state, node = search.state, unit[0].node
    costs = {}
    for way in ways:
        restarts = [item.judged.facts for item in way if item.judged.facts.mode is Mode.RESTART]
        costs[way[0].target] = sum(_more_restarts(search, move) * restart_downtime_s(move, rates) for move in restarts)
    moving_s = min(costs.values(), default=0.0)
    return RoomDemand(
        vmids=tuple(guest.vmid for guest in unit),
        node=node,
        size=max(1, sum(guest.memory_in_use for guest in unit if guest.running)),
        targets=tuple(target for target, cost in costs.items() if cost == moving_s),
        visitors=sum(map(search.policy.is_visitor, unit)),
        lifelines=sum(is_lifeline(state, guest) and guest.type == "qemu" for guest in unit),
        managed=sum(state.managed(guest) and guest.type == "qemu" for guest in unit),
        moving_s=moving_s,
        absence_s=search.policy.absences.get(node, _DRAINED_S),
        times={guest.vmid: power_times(state, guest) for guest in unit},
    )


def _more_restarts(search: TargetSearch, facts: MoveFacts) -> int:
    """Return how many restarts a move adds to those that bring its guest home in any case."""
    home = search.policy.judge.homes.get(facts.guest.vmid, facts.guest.node)
    if home == facts.guest.node:
        return 2
    return 0 if home == facts.target.name else 1
