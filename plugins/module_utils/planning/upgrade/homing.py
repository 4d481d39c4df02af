# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which guests may go home. Their places there may have been taken by guests that stay where they are."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from ...model.cluster.resources import Guest
from ...model.guests.placement import Placement, PlacementRule


def returns_breaking_rules(
    placement: Placement, guests: Iterable[Guest], homes: Mapping[int, str]
) -> dict[int, PlacementRule]:
    """Return the guests whose return would break a rule, each with that rule.

    Guests that broke a rule among themselves before they left do return: then all is as it was.
    """
    now = {guest.vmid: guest.node for guest in guests}
    returning = {vmid: home for vmid, home in homes.items() if now.get(vmid, home) != home}
    kept: dict[int, PlacementRule] = {}
    while found := _first_to_stay(placement, now, returning):
        vmid, rule = found
        kept[vmid] = rule
        del returning[vmid]
    return kept


def _first_to_stay(
    placement: Placement, now: Mapping[int, str], returning: Mapping[int, str]
) -> tuple[int, PlacementRule] | None:
    """Return a guest that must stay away so that the returns break no rule, and that rule; or None."""
    after = {**now, **returning}
    # Nobody has written the rules that max_down implies, and the user has asked for the return.
    for rule in (rule for rule in placement.rules if not rule.implied):
        tolerated = max(_moves_needed(rule, now), _moves_needed(rule, returning))
        if _moves_needed(rule, after) > tolerated:
            if_it_stays = {
                vmid: _moves_needed(rule, after | {vmid: now[vmid]}) for vmid in sorted(rule.guests & returning.keys())
            }
            return min(if_it_stays, key=if_it_stays.__getitem__), rule
    return None


def _moves_needed(rule: PlacementRule, where: Mapping[int, str]) -> int:
    """Return how many moves the rule needs with the guests on these nodes."""
    return rule.excess(rule.count(where.get))
