# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the guests that go down with their node, once the search for targets has shown what is possible."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...model.verdicts.lifelines import is_lifeline
from .affinity import is_running
from .budgets import DisruptionBudget, budgets_of
from .capacity import ResourceNeed
from .downtime import power_times
from .estimate import Rates
from .placed import PlacedGuest
from .plan import How
from .policy import Pinned
from .targets import TargetSearch
from .ways import reason_to_stay

_DRAINED_S = 600.0
"""Seconds for which a drained node is taken to be away, to compare the downtimes of guests."""
_EXCHANGES = 24
"""How often the guests of a target are chosen again, before the best choice so far is kept."""

Unit = tuple[Guest, ...]


class Loss(NamedTuple):
    """What it costs that guests are shut down. Less is better, and an earlier field outweighs all later ones.

    :ivar over_budget: the number of guests that are down beyond what ``max_down`` allows.
    :ivar managed: the number of HA-managed guests that are down.
    """

    over_budget: int
    managed: int
    seconds: float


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
    by_maintenance = {item.guest.node for item in search.placed.values() if item.how is How.MAINTENANCE}

    def urgency(item: PlacedGuest) -> tuple[bool, int, float]:
        # Once the slowest guest stays, the others delay nobody by staying too.
        shutdown_s = power_times(state, item.guest).shutdown_s
        return not is_lifeline(state, item.guest), -sum(item.need.disks.values()), -shutdown_s

    for item in sorted(filter(search.moves_alone, restarting), key=urgency):
        down = _going_down(search)
        beside = [guest for guest in down if guest.node == item.guest.node]
        reason = reason_to_stay(item, policy, rates, by_maintenance, beside)
        vmids = [guest.vmid for guest in (item.guest, *down)]
        if reason is not None and not any(budget.excess(vmids) for budget in budgets):
            search.undo_placement(item.guest.vmid)
            search.hold((item.guest,), reason)


def _give_room_to_those_that_matter(search: TargetSearch, budgets: Sequence[DisruptionBudget]) -> bool:
    """Choose again who gets the memory of each target that has turned a guest away. Return whether that has helped."""
    first = best = _loss(search, budgets)

    def is_better() -> bool:
        return _loss(search, budgets) < best

    protected = frozenset(vmid for budget in budgets for vmid in budget.members)
    # A budget that allows one guest to be down does not make all its members precious.
    favourites = (protected, frozenset[int]()) if protected else (protected,)
    exchanges = 0
    for favoured in favourites:
        for node in search.open_nodes:
            leaving, entering = _exchange_on(search, node.name, favoured)
            if not entering or exchanges == _EXCHANGES:
                continue
            exchanges += 1
            with search.attempt(is_better):
                _exchange(search, leaving, entering)
            best = _loss(search, budgets)
    return best < first


def _exchange_on(search: TargetSearch, node: str, favoured: frozenset[int]) -> tuple[list[Unit], list[Unit]]:
    """Return the guests that had better give up their place on a node, and those that would get it."""
    held = (item for item in search.held.values() if is_running(item.guest) and item.why.lacks_only_room(node))
    outside = list(dict.fromkeys(item.why.unit for item in held))
    if not outside:
        return [], []
    placed = (search.placed[vmid] for vmid in sorted(search.arriving.get(node, ())))
    inside: list[Unit] = [(item.guest,) for item in placed if item.guest.running and search.moves_alone(item)]
    ledger = search.ledger.copy()
    ledger.relaxed = True
    for unit in inside:
        ledger.give(node, ResourceNeed.memory_of(unit))

    def claim(unit: Unit) -> tuple[bool, bool, float]:
        seconds_per_byte = _downtime_s(search, unit) / max(1, sum(guest.memory_in_use for guest in unit))
        is_favoured = any(guest.vmid in favoured for guest in unit)
        return is_favoured, any(map(search.state.managed, unit)), seconds_per_byte

    chosen = set()
    for unit in sorted([*inside, *outside], key=claim, reverse=True):
        need = ResourceNeed.memory_of(unit)
        if ledger.fits(node, need):
            ledger.take(node, need)
            chosen.add(unit)
    return [unit for unit in inside if unit not in chosen], [unit for unit in outside if unit in chosen]


def _exchange(search: TargetSearch, leaving: Sequence[Unit], entering: Sequence[Unit]) -> None:
    """Take the places of some guests away, and place others before them."""
    for (guest,) in leaving:
        search.undo_placement(guest.vmid)
    for unit in (*entering, *leaving):
        for guest in unit:
            search.held.pop(guest.vmid, None)
        search.place_unit(unit)


def _loss(search: TargetSearch, budgets: Sequence[DisruptionBudget]) -> Loss:
    down = _going_down(search)
    vmids = {guest.vmid for guest in down}
    over_budget = sum(max(0, len(budget.members.keys() & vmids | budget.down) - budget.limit) for budget in budgets)
    return Loss(over_budget, sum(map(search.state.managed, down)), _downtime_s(search, down))


def _downtime_s(search: TargetSearch, guests: Iterable[Guest]) -> float:
    """Return the seconds for which these guests are down in all, if they stay."""
    absences = search.policy.absences
    return sum(absences.get(guest.node, _DRAINED_S) + power_times(search.state, guest).total_s for guest in guests)
