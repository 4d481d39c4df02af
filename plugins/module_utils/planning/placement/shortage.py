# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shares too little memory among guests: who gets which target, and who goes down with its node. Only numbers count."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from ...common.grouped import group_by_key
from .budgets import DisruptionBudget
from .downtime import PowerTimes, downtimes_in_order

_VARIED = 16
"""How many demands from each end of an order are tried at its other end."""
_ROUNDS = 3
_REPACKED = 40
"""The number of demands up to which all are packed again for one that does not fit. More fill the gaps anyway."""


@dataclass(frozen=True, slots=True, eq=False)
class RoomDemand:
    """Guests that leave a node together, or stay together.

    :ivar size: the bytes of memory that they use.
    :ivar targets: the nodes that would take them, the best first; none if they stay in any case.
    :ivar managed: how many of them are HA-managed.
    :ivar moving_s: the downtime that it adds if they leave.
    :ivar absence_s: the seconds for which their node is away.
    :ivar times: their shutdown and boot, by VMID.
    :ivar visitors: how many of them have their home on another node.
    :ivar lifelines: how many of them this run depends on: the controller, or a gateway.
    """

    vmids: tuple[int, ...]
    node: str
    size: int
    targets: tuple[str, ...]
    managed: int
    moving_s: float
    absence_s: float
    times: Mapping[int, PowerTimes]
    visitors: int
    lifelines: int = 0


class ChoiceCost(NamedTuple):
    """What a choice costs. Less is better, and an earlier field outweighs all later ones.

    :ivar over_budget: the number of guests that are down beyond what ``max_down`` allows.
    :ivar lifelines: the number of guests that are down although this run depends on them.
    :ivar visitors: the number of guests that are down with another node than their own.
    :ivar managed: the number of HA-managed guests that are down although they could leave at no cost.
    """

    over_budget: int
    lifelines: int
    visitors: int
    managed: int
    seconds: int


Shares = dict[RoomDemand, str]
"""The target of each demand that gets one."""


def cost_of(
    demands: Collection[RoomDemand], moving: Collection[RoomDemand], budgets: Sequence[DisruptionBudget]
) -> ChoiceCost:
    """Return what it costs if only these of the demands get a target."""
    staying = [demand for demand in demands if demand not in moving]
    down = {vmid for demand in staying for vmid in demand.vmids}
    seconds = sum(map(_staying_s, group_by_key((demand.node, demand) for demand in staying).values()))
    return ChoiceCost(
        over_budget=sum(max(0, len(budget.members.keys() & down | budget.down) - budget.limit) for budget in budgets),
        lifelines=sum(demand.lifelines for demand in staying if not demand.moving_s),
        visitors=sum(demand.visitors for demand in staying),
        managed=sum(demand.managed for demand in staying if not demand.moving_s),
        seconds=round(seconds + sum(demand.moving_s for demand in moving)),
    )


def _staying_s(demands: Sequence[RoomDemand]) -> float:
    """Return the downtime of guests of one node that stay together."""
    times = {vmid: item for demand in demands for vmid, item in demand.times.items()}
    return sum(downtimes_in_order(times, demands[0].absence_s).values())


def share_memory(demands: Sequence[RoomDemand], room: Mapping[str, int], budgets: Sequence[DisruptionBudget]) -> Shares:
    """Return the shares with the least cost that were found.

    Claims are admitted in an order, as long as they fit. That order is improved by one demand at a time.

    :param room: the bytes that each target has for the demands.
    """
    protected = {vmid for budget in budgets for vmid in budget.members}

    def worth(demand: RoomDemand) -> tuple[bool, bool, bool, bool, float]:
        saved_s = _staying_s([demand]) - demand.moving_s
        is_protected = not protected.isdisjoint(demand.vmids)
        is_live = not demand.moving_s
        return (
            is_live and bool(demand.lifelines),
            is_protected,
            bool(demand.visitors),
            is_live and bool(demand.managed),
            saved_s / demand.size,
        )

    def cost(order: Sequence[RoomDemand]) -> ChoiceCost:
        return cost_of(demands, _admit(order, room), budgets)

    best = sorted((demand for demand in demands if demand.targets), key=worth, reverse=True)
    for _round in range(_ROUNDS):
        better = min([best, *_variations(best)], key=cost)
        if better is best:
            break
        best = better
    return _admit(best, room)


def _variations(order: list[RoomDemand]) -> Iterator[list[RoomDemand]]:
    """Yield the orders in which one of the last demands comes first, or one of the largest comes last."""
    for chosen in order[-_VARIED:]:
        yield [chosen, *(demand for demand in order if demand is not chosen)]
    for chosen in sorted(order, key=lambda demand: -demand.size)[:_VARIED]:
        yield [*(demand for demand in order if demand is not chosen), chosen]


def _admit(order: Sequence[RoomDemand], room: Mapping[str, int]) -> Shares:
    """Give targets to the demands in this order, as far as all that were admitted fit."""
    shares: Shares = {}
    left = dict(room)
    for demand in order:
        if target := next((node for node in demand.targets if left[node] >= demand.size), None):
            shares[demand] = target
            left[target] -= demand.size
        elif len(shares) < _REPACKED and demand.size <= sum(left.values()):
            shares, left = _pack([*shares, demand], room) or (shares, left)
    return shares


def _pack(demands: Sequence[RoomDemand], room: Mapping[str, int]) -> tuple[Shares, dict[str, int]] | None:
    """Put each demand where it fits most tightly, and return the shares and what is left; None if one does not fit."""
    shares: Shares = {}
    left = dict(room)
    for demand in sorted(demands, key=lambda demand: (len(demand.targets) > 1, -demand.size)):
        target = min((node for node in demand.targets if left[node] >= demand.size), key=left.__getitem__, default=None)
        if target is None:
            return None
        shares[demand] = target
        left[target] -= demand.size
    return shares, left
