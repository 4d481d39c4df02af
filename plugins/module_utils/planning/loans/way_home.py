# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges whether failback alone brings a guest back to the node that it was drained from."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import fails_back
from ...model.records.record import FAILBACK_OFF
from .loan import Loan
from .surroundings import Surroundings


def why_not_straight_home(node: str, loans: Sequence[Loan], now: Surroundings, guest: Guest) -> str:
    """Return what HA may do instead of migrating the guest to the node with all its partners; empty if nothing.

    :param now: the cluster once the node is in service. Until then, HA takes the best of the other nodes.
    """
    targets = now.failback_targets(guest) | replace(now, released=frozenset()).failback_targets(guest)
    if others := sorted(targets - {node}):
        return f"it may choose {format_short_list(others)} instead"
    if not targets:
        return ""
    members = map(now.guest, sorted(now.bundle_of(guest.sid)))
    for partner in filter(None, members):
        is_borrowed = any((loan.kind, loan.subject) == (FAILBACK_OFF, partner.sid) for loan in loans)
        follows = is_borrowed or fails_back(now.resources.get(partner.sid), now.rules_of(partner))
        if partner.running and partner.node != node and not follows:
            return f"its partner {partner.label} has no failback, and would stay behind"
    return ""
