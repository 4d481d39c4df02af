# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans that lack the fingerprint of their cluster's CA, or the safe rate of each node."""

from __future__ import annotations

import math
from collections.abc import Iterable

from ..model.cluster.resources import Guest
from ..planning.placement.plan import Plan

_TOGETHER = 8 / 7
"""What copies may take of a link together, in relation to the limit of one that runs alone."""


def safe_rates_of(plan: Plan, nodes: Iterable[str]) -> dict[str, int]:
    """Return the safe rates of a plan. Up to version 8, it has one limit for all nodes, and no move has a share."""
    if plan.safe_rates or not plan.bwlimit_alone:
        return dict(plan.safe_rates)
    return dict.fromkeys(nodes, math.floor(plan.bwlimit_alone * _TOGETHER) + 1)


def fits_cluster(plan: Plan, name: str | None, nodes: Iterable[str], guests: Iterable[Guest]) -> bool:
    """Return whether the cluster has the plan's name, its nodes, and at least one of its guests.

    This is for early plans of version 1, and those made from such snapshots.
    One guest is enough, because others may have been renamed or removed since. A guest on a node that is off has no
    known name.
    """
    planned = {move.guest: move.name for move in plan.moves} | {stay.guest: stay.name for stay in plan.stays}
    known = any(guest.vmid in planned and guest.name in ("", planned[guest.vmid]) for guest in guests)
    return plan.cluster in (None, name) and set(plan.nodes) <= set(nodes) and (known or not planned)
