# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges which guests a plan separates from those that they reach over a network of their node."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from ...checks.finding import Finding, Severity
from ...checks.local_networks import check_peers
from ...model.state import ClusterState
from ...model.verdicts.local_networks import Whereabouts, local_nics
from .affinity import Affinity
from .plan import Fate, How, Move, Stay
from .policy import Policy

_STAY = "list them in stay to shut them down on their node"


def check_networks_of_plan(
    state: ClusterState, policy: Policy, moves: Sequence[Move], stays: Sequence[Stay]
) -> Iterator[Finding]:
    """Report the guests that one round separates. One that is off until the others have returned misses nobody.

    :param state: the cluster before the round.
    """
    moving = [(guest, move) for move in moves if (guest := state.guest(move.guest)) and local_nics(state, guest)]
    if not moving:
        return
    affinity = Affinity.of(state)
    is_for_good = bool(policy.absences) and not policy.returning
    stopping = {stay.guest for stay in stays if stay.fate is Fate.STOP}
    going = {move.guest: _certain_target(state, affinity, move) for _guest, move in moving}
    others = Whereabouts(policy.judge.homes, going, () if is_for_good else stopping)
    for guest, move in moving:
        if guest.node == move.source and others.homes.get(guest.vmid) != move.target:
            target = going[guest.vmid] or "the node that HA chooses"
            for found in check_peers(state, guest, target, others, affinity.partner_group(guest.vmid)):
                way = "set homing=each" if stopping.issuperset(found.evidence["peers"]) else _STAY
                remedy = f"{way}, or {found.remedy}" if found.severity is Severity.BLOCK else found.remedy
                yield replace(found.with_other_remedy(remedy), node=move.target)


def _certain_target(state: ClusterState, affinity: Affinity, move: Move) -> str:
    """Return the target of a move; empty if maintenance mode leaves HA a choice."""
    if move.how is not How.MAINTENANCE:
        return move.target
    others = (node.name for node in state.nodes if node.takes_guests and node.name != move.source)
    return move.target if len(affinity.stable_nodes(move.guest, others)) == 1 else ""
