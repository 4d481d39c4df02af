# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the placement rules hold. Guests that recorded maintenance has taken away count as at home."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...checks.placement import violation
from ...model.placement import PlacementRule
from ...model.propstring import natural
from ...model.quantity import count, few
from .found import DRIFTED, MAINTENANCE, OK, PLACEMENT, FoundCluster, Item


def holds_now(found: FoundCluster, rule: PlacementRule) -> bool:
    return not rule.excess(rule.count(lambda vmid: _node(found, vmid)))


def holds(found: FoundCluster, rule: PlacementRule) -> bool:
    """Return whether it holds now, or will when the maintenance is over."""
    at_home = rule.count(lambda vmid: found.homes.get(vmid) or _node(found, vmid))
    return holds_now(found, rule) or not rule.excess(at_home)


def _node(found: FoundCluster, vmid: int) -> str | None:
    guest = found.state.guest(vmid)
    return guest.node if guest is not None else None


def placement_items(found: FoundCluster, rules: Sequence[PlacementRule]) -> Iterator[Item]:
    for rule in rules:
        where = [rule.keep] if rule.keep else []
        where += [f"on {few(sorted(rule.nodes, key=natural))}"] if rule.nodes else []
        wanted = f"{count(len(rule.guests), 'guest')} {', '.join(where)}"
        if holds_now(found, rule):
            yield Item(PLACEMENT, rule.name, OK, wanted=wanted, found=wanted)
        elif holds(found, rule):
            yield Item(PLACEMENT, rule.name, OK, wanted=wanted, found=f"{violation(rule, found.state)} ({MAINTENANCE})")
        else:
            yield Item(PLACEMENT, rule.name, DRIFTED, wanted=wanted, found=violation(rule, found.state))
