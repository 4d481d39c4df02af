# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The homes of guests: which may be down together, which have to end there, and which probably should."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from ...common.quantity import format_short_list, singular_or_plural
from ...model.guests.placement import Placement
from ...model.state import ClusterState
from ...model.verdicts.protection import homes_with_lost_protection
from .plan import Plan

_TERRAFORM_TAGS = frozenset({"terraform", "opentofu"})


@dataclass(frozen=True, slots=True)
class Homes:
    """Tells which guests may be down together: those of one home, as in a plain reboot.

    :ivar away: the node from which the work has taken each guest, by VMID.
    :ivar round: the nodes that are emptied together. They count as one home.
    """

    away: Mapping[int, str] = field(default_factory=dict)
    round: Collection[str] = ()

    def of(self, vmid: int, node: str) -> str:
        """Return the home of a guest that is on this node."""
        home = self.away.get(vmid, node)
        return min(self.round) if home in self.round else home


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
