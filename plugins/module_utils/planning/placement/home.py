# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that have to end on the node that they were on, and those that probably should."""

from __future__ import annotations

from collections.abc import Mapping

from ...common.quantity import format_short_list, singular_or_plural
from ...model.guests.placement import Placement
from ...model.state import ClusterState
from ...model.verdicts.protection import homes_with_lost_protection
from .plan import Plan

_TERRAFORM_TAGS = frozenset({"terraform", "opentofu"})


def required_returns(state: ClusterState, placement: Placement, homes: Mapping[int, str]) -> dict[int, str]:
    """Return the home of each guest that must return in any case: by a rule, or for its backups."""
    kept = (guest for vmid in sorted(placement.home & homes.keys()) if (guest := state.guest(vmid)))
    away = {guest.vmid: homes[guest.vmid] for guest in kept if guest.node != homes[guest.vmid]}
    return homes_with_lost_protection(state, dict(homes)) | away


def terraform_warnings(plan: Plan, state: ClusterState, placement: Placement) -> list[str]:
    """Return a warning about guests tagged for Terraform that the plan leaves on another node."""
    ends = {move.guest: move.target for move in plan.moves}
    moved = (guest for vmid in ends.keys() - placement.home if (guest := state.guest(vmid)))
    labels = sorted(
        guest.label
        for guest in moved
        if ends[guest.vmid] != guest.node and not _TERRAFORM_TAGS.isdisjoint(tag.lower() for tag in guest.tags)
    )
    if not labels:
        return []
    warning = (
        f"{format_short_list(labels)} {singular_or_plural(labels, 'is', 'are')} tagged for Terraform or OpenTofu, and"
        " will be on another node. Terraform may then destroy the guest and create it again. Add a placement rule with"
        " keep: home."
    )
    return [warning]
