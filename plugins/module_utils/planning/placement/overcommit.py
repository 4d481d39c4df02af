# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Suggests overcommitting: plans count the memory in use and whole disks, but less may do."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

from ...checks.capacity import MEMORY, locks_its_memory
from ...checks.space import SPACE_UNSURE
from ...model.moves.move import MoveFacts
from ...model.moves.volume_transfer import Route
from .capacity import NO_MEMORY, NO_STORAGE, Ledger, ResourceNeed, resources_for_move
from .explain import TargetRefusals
from .moves import JudgedMove, MoveBuilder, find_node

_DOUBTS = {
    NO_MEMORY: "guests may share pages, and the node may have swap",
    NO_STORAGE: "the plan counts whole disks and a headroom, and thin disks may take less",
}


def offer_overcommit(
    why: TargetRefusals,
    movers: MoveBuilder,
    ledger: Ledger,
    arriving: Mapping[str, frozenset[int]],
    judge: Callable[[MoveFacts], JudgedMove],
) -> None:
    """Add to ``why`` which findings to accept if only promised room keeps guests off the closest node."""
    name, reasons = next(iter(why.ranked.items()), ("", ()))
    if not reasons or reasons[0].id not in _DOUBTS:
        return
    node = find_node(movers.state, name)
    others = arriving.get(name, frozenset())
    moves = [movers.move(guest, node, arriving=others, others_follow=True) for guest in why.unit if guest.node != name]
    blocking = {found.id for move in moves for found in judge(move).blocking}
    if blocking - {MEMORY.id, SPACE_UNSURE.id} or not ledger.fits(name, _filled_on_thin_pools(moves)):
        return
    needed = blocking | {MEMORY.id if reasons[0].id == NO_MEMORY else NO_STORAGE}
    if MEMORY.id in needed and any(map(locks_its_memory, moves)):
        return
    if not replace(ledger, relaxed=True, accepted=frozenset()).fits(name, _storage_for(moves)):
        needed.add(NO_STORAGE)
    accept = ",".join(sorted(needed | movers.options.accept))
    why.blocked(name, [reasons[0].unsure(_DOUBTS[reasons[0].id], accept)])


def _storage_for(moves: Iterable[MoveFacts]) -> ResourceNeed:
    return ResourceNeed.total(map(resources_for_move, moves)).of_storage


def _filled_on_thin_pools(moves: Iterable[MoveFacts]) -> ResourceNeed:
    """Return what the moves certainly take on thin pools. Such disks cannot take less than the plan counts."""
    disks = Counter[str]()
    for move in moves:
        route = Route(move.state, move.guest.node, move.target.name, live=move.live)
        for volume in filter(route.fills, move.volumes):
            disks[volume.to] += volume.full_copy
    return ResourceNeed(0, disks)
