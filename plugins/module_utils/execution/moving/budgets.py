# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides whether a move that is due keeps the disruption budgets, while other moves are in progress."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from ...model.cluster import Guest
from ...planning.placement.budgets import budgets_of
from ...planning.placement.progress import ALONG, DrainMove
from ..guest.proofs import Proofs
from ..move.handle import Moving
from .view import ClusterView, is_calm


@dataclass(frozen=True, slots=True)
class BudgetExcess:
    """Why a move cannot start now.

    :ivar by_own_moves: a move of this run uses the budget, so the turn of this one will come.
    """

    why: str
    by_own_moves: bool


def budget_excess(
    view: ClusterView, guest: Guest, *, entries: Collection[DrainMove], going: Collection[Moving], proofs: Proofs
) -> BudgetExcess | None:
    """Return the budget that the move of a guest would exceed; None if it keeps them all."""
    policy = view.policy
    if not policy.max_down or not is_calm(guest):
        return None
    guests = view.guests()
    containers = {item.vmid for item in guests if item.type == "lxc"}
    partners = {item.move.guest for item in entries if item.stage == ALONG and item.move.along == guest.vmid}
    stopping = containers & (partners | ({guest.vmid} if guest.running else set()))
    ours = {item.move.guest for item in entries if item.open and item.asked} - {guest.vmid}
    ours |= {item.move.guest for item in entries if item.stage == ALONG and item.move.along in ours}
    moving = containers & (ours | {item.vmid for item in guests if not is_calm(item)})
    moving |= {item.move.guest for item in entries if item.error is not None and "proof" in item.error.details}
    # A VM with a proof may lose its service by a live move, so it counts from the start of that until it passes.
    moving |= {item.vmid for item in going if item.proof}
    for budget in budgets_of(guests, policy.max_down, policy.failing):
        at_risk = guest.running and proofs.of(guest) and budget.members.keys() & (moving - {guest.vmid})
        if why := budget.excess(stopping | ({guest.vmid} if at_risk else set()), moving):
            return BudgetExcess(why, by_own_moves=any(item.vmid in budget.members for item in going))
    return None
