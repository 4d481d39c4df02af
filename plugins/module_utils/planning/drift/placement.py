# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the placement rules hold. Guests that recorded maintenance has taken away count as at home."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...checks.placement import describe_violation
from ...common.propstring import natural_sort_key
from ...common.quantity import format_count, format_short_list
from ...model.guests.placement import PlacementRule
from .found import DRIFTED, MAINTENANCE, OK, PLACEMENT, FoundCluster, Item


def rule_holds_now(found: FoundCluster, rule: PlacementRule) -> bool:
    return not rule.excess(rule.count(lambda vmid: _node_of_guest(found, vmid)))


def rule_holds(found: FoundCluster, rule: PlacementRule) -> bool:
    """Return whether a placement rule holds now, or will when the maintenance is over."""
    at_home = rule.count(lambda vmid: found.homes.get(vmid) or _node_of_guest(found, vmid))
    return rule_holds_now(found, rule) or not rule.excess(at_home)


def _node_of_guest(found: FoundCluster, vmid: int) -> str | None:
    guest = found.state.guest(vmid)
    return guest.node if guest is not None else None


def placement_items(found: FoundCluster, rules: Sequence[PlacementRule]) -> Iterator[Item]:
    """Yield an item for each placement rule that says whether it holds."""
    for rule in rules:
        where = [rule.keep] if rule.keep else []
        if rule.nodes:
            where.append(f"on {format_short_list(sorted(rule.nodes, key=natural_sort_key))}")
        wanted = f"{format_count(len(rule.guests), 'guest')} {', '.join(where)}"
        if rule_holds_now(found, rule):
            state, text = OK, wanted
        elif rule_holds(found, rule):
            state, text = OK, f"{describe_violation(rule, found.state)} ({MAINTENANCE})"
        else:
            state, text = DRIFTED, describe_violation(rule, found.state)
        yield Item(PLACEMENT, rule.name, state, wanted=wanted, found=text)
