# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides whether a move that is due keeps the disruption budgets, while other moves are in progress."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from ...api.errors import Blocked
from ...model.cluster.resources import Guest, Resources
from ...planning.placement.budgets import budget_refusals, budgets_of
from ...planning.placement.policy import Policy
from ...planning.placement.progress import ALONG, DrainMove
from ..guest.proofs import Proofs
from .in_progress import shows_no_move


@dataclass(frozen=True, slots=True)
class BudgetExcess:
    """Why a move cannot start now.

    :ivar members: the guests that share the budget.
    """

    why: str
    members: Collection[int]


def find_exceeded_budget(
    guests: Collection[Guest],
    policy: Policy,
    guest: Guest,
    *,
    proofs: Proofs,
    down: Collection[int],
    entries: Collection[DrainMove] = (),
) -> BudgetExcess | None:
    """Return the budget that the move of a guest would exceed; None if it keeps them all.

    :param down: the VMIDs of guests that do not serve because of a move, or have yet to prove that they do.
    :param entries: the moves of the drain or batch that this move belongs to.
    """
    if not policy.max_down or not shows_no_move(guest):
        return None
    restarting = {item.vmid for item in guests if item.type == "lxc"}
    restarting |= {item.move.guest for item in entries if item.move.restarts_vm}
    partners = {item.move.guest for item in entries if item.stage == ALONG and item.move.along == guest.vmid}
    stopping = restarting & partners
    if guest.running and guest.vmid in restarting:
        stopping.add(guest.vmid)
    ours = {item.move.guest for item in entries if item.open and item.asked} - {guest.vmid}
    ours |= {item.move.guest for item in entries if item.stage == ALONG and item.move.along in ours}
    moving = restarting & (ours | {item.vmid for item in guests if not shows_no_move(item)})
    moving |= {item.move.guest for item in entries if item.error is not None and bool(item.error.setback.proof)}
    moving |= set(down)
    for budget in budgets_of(guests, policy.max_down, policy.failing):
        # A VM with a proof may lose its service by a live move, so it counts from the start of that until it passes.
        at_risk = guest.running and proofs.of(guest) and budget.members.keys() & (moving - {guest.vmid})
        going_down = stopping | {guest.vmid} if at_risk else stopping
        if why := budget.excess(going_down, moving):
            return BudgetExcess(why, budget.members.keys())
    return None


def require_budgets(seen: Resources, policy: Policy, guest: Guest, restarting: Sequence[int]) -> None:
    """Refuse a move that the disruption budgets can never allow.

    :param restarting: the VMIDs of the guests that are shut down for it: the guest, its partners, or none.
    :raises Blocked: a container may not be down for its move, or ``max_down`` names a tag that no guest has.
    """
    problem = next(iter(budget_refusals(seen.guests, policy, [restarting])), None)
    if problem is not None:
        raise Blocked(f"{guest.label} was not migrated. {problem}")
