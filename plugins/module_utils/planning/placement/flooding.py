# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the copies of a plan can starve corosync."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ...checks.corosync_link import SLOWEST_USUAL_MBIT, LongCopy, check_long_copies
from ...checks.finding import Finding
from ...checks.partners import partner_moves
from ...model.cluster.resources import Guest
from ...model.moves.move import MoveFacts
from ...model.state import ClusterState
from .estimate import Rates, estimate_move
from .ha_limits import batches_of_ha, running_at_once
from .options import Options
from .plan import Move, Plan

LONG_S = 60.0
"""Seconds of copying from which a move counts. HA fences a node that has lost corosync for about that long."""
_MOST_LOOKED_AT = 100
_SENT_ONCE = 0.8
"""The least share of a short copy that is not memory which has changed meanwhile."""


def flooding_findings(plan: Plan, moves: Iterable[Move], state: ClusterState, options: Options) -> list[Finding]:
    """Return the warning about corosync's only link for some moves of a plan, unless it was accepted."""
    long = [move for move in moves if plan.rate and move.bytes / plan.rate >= LONG_S]
    if not long:
        return []
    at_once = max(_most_beside(move, long) for move in long[:_MOST_LOOKED_AT])
    by_ha = 1
    for batch in batches_of_ha(long):
        by_ha = max(by_ha, sum(running_at_once(state, (move.source for move in batch))))
    copies = [LongCopy(move.label, move.source, move.target, ha=move.ha) for move in long]
    found = check_long_copies(
        state, copies, at_once=max(at_once, by_ha), by_ha=by_ha, bwlimit=options.bwlimit, thresholds=options.thresholds
    )
    return [item for item in found if item.id not in options.accept]


def flooding_findings_of_move(move: MoveFacts, options: Options) -> list[Finding]:
    """Return the same for the only move of a call, whose guest is not read before its turn."""
    rates = Rates.of(move.state, options.thresholds)
    group = [item for item in (move, *partner_moves(move)) if item.config is not None]
    long = [item for item in group if estimate_move(item, rates).bytes >= LONG_S * rates.rate]
    if not long:
        return []
    copies = [LongCopy(item.guest.label, item.guest.node, item.target.name, ha=item.managed) for item in long]
    at_once = sum(running_at_once(move.state, (copy.source for copy in copies)))
    found = check_long_copies(
        move.state, copies, at_once=at_once, by_ha=at_once, bwlimit=options.bwlimit, thresholds=options.thresholds
    )
    return [item for item in found if item.id not in options.accept]


def may_copy_for_long(state: ClusterState, guests: Iterable[Guest]) -> bool:
    """Return whether the speed of the link can decide that the copy of one of these guests is long."""
    shared = {storage.id for storage in state.storages if storage.shared}
    for guest in guests:
        config = state.config(guest.vmid)
        disks = config.all_disks if config is not None else ()
        size = sum(disk.size or 0 for disk in disks if disk.storage not in shared)
        if guest.type == "qemu" and guest.running:
            size += guest.memory_in_use
        if size >= LONG_S * SLOWEST_USUAL_MBIT * 125_000 * _SENT_ONCE:
            return True
    return False


def _most_beside(move: Move, moves: Sequence[Move]) -> int:
    """Return how many moves share the source or the target of a move when it begins, itself included."""
    running = [other for other in moves if other.start <= move.start < other.end]
    leaving = sum(other.source == move.source for other in running)
    arriving = sum(other.target == move.target for other in running)
    return max(1, leaving, arriving)
