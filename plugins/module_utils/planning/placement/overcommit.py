# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Suggests overcommitting: plans count promised memory and disk space, but guests may use less."""

from __future__ import annotations

from collections.abc import Mapping

from ...checks.capacity import MEMORY
from .capacity import NO_MEMORY, NO_STORAGE, Ledger, ResourceNeed, resources_for_move
from .explain import TargetRefusals
from .moves import MoveBuilder, find_node

_DOUBTS = {
    NO_MEMORY: "the plan counts all assigned memory, and guests may use less",
    NO_STORAGE: "the plan counts whole disks and a headroom, and thin disks may take less",
}


def offer_overcommit(
    why: TargetRefusals, movers: MoveBuilder, ledger: Ledger, arriving: Mapping[str, frozenset[int]]
) -> None:
    """Add to ``why`` which findings to accept if only promised room keeps guests off the closest node."""
    name, reasons = next(iter(why.ranked.items()), ("", ()))
    if not reasons or reasons[0].id not in _DOUBTS:
        return
    node = find_node(movers.state, name)
    others = arriving.get(name, frozenset())
    moves = [movers.move(guest, node, arriving=others) for guest in why.unit if guest.node != name]
    blocking = {found.id for move in moves for found in movers.judge(move).blocking}
    if blocking - {MEMORY.id}:
        return
    needed = blocking | {reasons[0].id}
    disks = ResourceNeed.total(map(resources_for_move, moves)).disks
    if not ledger.fits(name, ResourceNeed(0, disks)):
        needed.add(NO_STORAGE)
    accept = ",".join(sorted(needed | movers.options.accept))
    why.blocked(name, [reasons[0].unsure(_DOUBTS[reasons[0].id], accept)])
