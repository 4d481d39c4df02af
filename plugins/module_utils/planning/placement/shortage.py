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
"""How many claims from each end of an order are tried at its other end."""
_ROUNDS = 3
_REPACKED = 40
"""The number of claims up to which all are packed again for one that does not fit. More fill the gaps by themselves."""


@dataclass(frozen=True, slots=True, eq=False)
class RoomClaim:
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


Shares = dict[RoomClaim, str]
"""The target of each claim that gets one."""


def cost_of(
    claims: Collection[RoomClaim], moving: Collection[RoomClaim], budgets: Sequence[DisruptionBudget]
) -> ChoiceCost:
    """Return what it costs if only these of the claims get a target."""
    staying = [claim for claim in claims if claim not in moving]
    down = {vmid for claim in staying for vmid in claim.vmids}
    seconds = sum(map(_staying_s, group_by_key((claim.node, claim) for claim in staying).values()))
    return ChoiceCost(
        over_budget=sum(max(0, len(budget.members.keys() & down | budget.down) - budget.limit) for budget in budgets),
        lifelines=sum(claim.lifelines for claim in staying if not claim.moving_s),
        visitors=sum(claim.visitors for claim in staying),
        managed=sum(claim.managed for claim in staying if not claim.moving_s),
        seconds=round(seconds + sum(claim.moving_s for claim in moving)),
    )


def _staying_s(claims: Sequence[RoomClaim]) -> float:
    """Return the downtime of guests of one node that stay together."""
    times = {vmid: item for claim in claims for vmid, item in claim.times.items()}
    return sum(downtimes_in_order(times, claims[0].absence_s).values())


def share_memory(claims: Sequence[RoomClaim], room: Mapping[str, int], budgets: Sequence[DisruptionBudget]) -> Shares:
    """Return the shares with the least cost that were found.

    Claims are admitted in an order, as long as they fit. That order is improved by one claim at a time.

    :param room: the bytes that each target has for the claims.
    """
    protected = {vmid for budget in budgets for vmid in budget.members}

    def worth(claim: RoomClaim) -> tuple[bool, bool, bool, bool, float]:
        saved_s = _staying_s([claim]) - claim.moving_s
        is_protected = not protected.isdisjoint(claim.vmids)
        is_live = not claim.moving_s
        return (
            is_live and bool(claim.lifelines),
            is_protected,
            bool(claim.visitors),
            is_live and bool(claim.managed),
            saved_s / claim.size,
        )

    def cost(order: Sequence[RoomClaim]) -> ChoiceCost:
        return cost_of(claims, _admit(order, room), budgets)

    best = sorted((claim for claim in claims if claim.targets), key=worth, reverse=True)
    for _round in range(_ROUNDS):
        better = min([best, *_variations(best)], key=cost)
        if better is best:
            break
        best = better
    return _admit(best, room)


def _variations(order: list[RoomClaim]) -> Iterator[list[RoomClaim]]:
    """Yield the orders in which one of the last claims comes first, or one of the largest comes last."""
    for chosen in order[-_VARIED:]:
        yield [chosen, *(claim for claim in order if claim is not chosen)]
    for chosen in sorted(order, key=lambda claim: -claim.size)[:_VARIED]:
        yield [*(claim for claim in order if claim is not chosen), chosen]


def _admit(order: Sequence[RoomClaim], room: Mapping[str, int]) -> Shares:
    """Give targets to the claims in this order, as far as all that were admitted fit."""
    shares: Shares = {}
    left = dict(room)
    for claim in order:
        if target := next((node for node in claim.targets if left[node] >= claim.size), None):
            shares[claim] = target
            left[target] -= claim.size
        elif len(shares) < _REPACKED and claim.size <= sum(left.values()):
            shares, left = _pack([*shares, claim], room) or (shares, left)
    return shares


def _pack(claims: Sequence[RoomClaim], room: Mapping[str, int]) -> tuple[Shares, dict[str, int]] | None:
    """Put each claim where it fits most tightly, and return the shares and what is left; None if one does not fit."""
    shares: Shares = {}
    left = dict(room)
    for claim in sorted(claims, key=lambda claim: (len(claim.targets) > 1, -claim.size)):
        target = min((node for node in claim.targets if left[node] >= claim.size), key=left.__getitem__, default=None)
        if target is None:
            return None
        shares[claim] = target
        left[target] -= claim.size
    return shares, left
