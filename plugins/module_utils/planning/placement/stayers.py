# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the guests that go down with their node, once the search for targets has shown what is possible."""

from __future__ import annotations

from collections.abc import Sequence

from ...model.cluster.resources import Guest
from ...model.moves.move import Mode, MoveFacts
from ...model.verdicts.lifelines import is_lifeline
from .affinity import is_running
from .budgets import DisruptionBudget, budgets_of
from .downtime import power_times, slowest_shutdown_s
from .estimate import Rates
from .placed import PlacedGuest
from .plan import How
from .policy import Pinned
from .shortage import ChoiceCost, RoomClaim, Shares, cost_of, share_memory
from .targets import TargetSearch
from .ways import reason_to_stay, restart_downtime_s

_DRAINED_S = 600.0
"""Seconds for which a drained node is taken to be away, to compare the downtimes of guests."""

Unit = tuple[Guest, ...]


def choose_stayers(search: TargetSearch) -> None:
    """Improve a finished search: keep the guests up that matter, and those here whose move would take longer."""
    if not search.policy.pinned.shuts_down:
        return
    budgets = budgets_of(search.state.guests, search.policy.max_down, search.policy.failing)
    _keep_those_better_off_here(search, budgets)
    if _give_room_to_those_that_matter(search, budgets):
        _keep_those_better_off_here(search, budgets)
    search.held = dict(sorted(search.held.items()))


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


def _give_room_to_those_that_matter(search: TargetSearch, budgets: Sequence[DisruptionBudget]) -> bool:
    """Share the memory of the targets again if a guest has found no room. Return whether that has helped."""
    if not any(item.why.room and is_running(item.guest) for item in search.held.values()):
        return False
    claims = _claims(search)
    before = _cost(search, claims, budgets)
    movable = [search.placed[claim.vmids[0]] for claim in claims if claim.vmids[0] in search.placed]
    ledger = search.ledger.copy()
    ledger.relaxed = True
    for item in movable:
        ledger.give(item.target, item.need)
    room = {node.name: max(0, ledger.memory_left(node.name)) for node in search.open_nodes}
    shares = share_memory(claims, room, budgets)
    if cost_of(claims, shares, budgets) >= before:
        return False
    # The checks may refuse what the numbers allow.
    with search.attempt(lambda: _cost(search, _claims(search), budgets) < before):
        for item in movable:
            search.undo_placement(item.guest.vmid)
        _place_as_shared(search, [claim for claim in claims if claim.targets], shares)
    return _cost(search, _claims(search), budgets) < before


def _place_as_shared(search: TargetSearch, claims: Sequence[RoomClaim], shares: Shares) -> None:
    """Place the guests that have got a share. The others look for a target afterwards, or for why there is none."""
    rest = []
    for claim in claims:
        unit = tuple(filter(None, map(search.state.guest, claim.vmids)))
        for guest in unit:
            search.held.pop(guest.vmid, None)
        if claim not in shares or not search.place_on(unit, shares[claim]):
            rest.append(unit)
    for unit in rest:
        search.place_unit(unit)


def _cost(search: TargetSearch, claims: Sequence[RoomClaim], budgets: Sequence[DisruptionBudget]) -> ChoiceCost:
    return cost_of(claims, {claim for claim in claims if claim.vmids[0] in search.placed}, budgets)


def _claims(search: TargetSearch) -> list[RoomClaim]:
    """Return a claim for the running guests that stay, and for each whose target could still change."""
    rates = Rates.of(search.state, search.policy.judge.thresholds)
    homes = search.policy.judge.homes
    found = []
    for unit, why in {item.why.unit: item.why for item in search.held.values() if is_running(item.guest)}.items():
        nodes = [node for node in search.open_nodes if why.lacks_only_room(node.name)]
        nodes.sort(key=lambda node: node.name != homes.get(unit[0].vmid))
        restarting = [search.facts_for(guest, nodes[0]) for guest in unit if nodes and guest.type == "lxc"]
        found.append(_claim(search, unit, [node.name for node in nodes], restarting, rates))
    for item in search.placed.values():
        if item.guest.running and item.how is How.REQUEST and search.moves_alone(item):
            # A guest that restarts has got the target that spares it further restarts.
            restarting = [item.judged.facts] if item.judged.facts.mode is Mode.RESTART else []
            others = [] if restarting else search.targets_as_good(item)
            found.append(_claim(search, (item.guest,), [item.target, *others], restarting, rates))
    return found


def _claim(
    search: TargetSearch, unit: Unit, targets: Sequence[str], restarting: Sequence[MoveFacts], rates: Rates
) -> RoomClaim:
    """Return the size of a group of guests, and what it costs if they leave or stay.

    :param restarting: the moves of those of the guests that would restart.
    """
    state, node = search.state, unit[0].node
    absence_s = search.policy.absences.get(node, _DRAINED_S)
    return RoomClaim(
        vmids=tuple(guest.vmid for guest in unit),
        node=node,
        size=max(1, sum(guest.memory_in_use for guest in unit if guest.running)),
        targets=tuple(dict.fromkeys(targets)),
        visitors=sum(map(search.policy.is_visitor, unit)),
        managed=sum(map(state.managed, unit)),
        moving_s=sum(_more_restarts(search, facts) * restart_downtime_s(facts, rates) for facts in restarting),
        staying_s=sum(absence_s + power_times(state, guest).boot_s for guest in unit),
        shutdown_s=slowest_shutdown_s(state, unit),
    )


def _more_restarts(search: TargetSearch, facts: MoveFacts) -> int:
    """Return how many restarts a move adds to those that bring its guest home in any case."""
    home = search.policy.judge.homes.get(facts.guest.vmid, facts.guest.node)
    if home == facts.guest.node:
        return 2
    return 0 if home == facts.target.name else 1
