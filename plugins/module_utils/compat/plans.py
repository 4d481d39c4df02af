# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans without the fingerprint of their cluster's CA: early ones of version 1, and those made from such snapshots."""

from __future__ import annotations

from collections.abc import Iterable

from ..model.cluster.resources import Guest
from ..planning.placement.plan import Plan


def fits_cluster(plan: Plan, name: str | None, nodes: Iterable[str], guests: Iterable[Guest]) -> bool:
    """Return whether the cluster has the plan's name, its nodes, and at least one of its guests.

    One guest is enough, because others may have been renamed or removed since. A guest on a node that is off has no
    known name.
    """
    planned = {move.guest: move.name for move in plan.moves} | {stay.guest: stay.name for stay in plan.stays}
    known = any(guest.vmid in planned and guest.name in ("", planned[guest.vmid]) for guest in guests)
    return plan.cluster in (None, name) and set(plan.nodes) <= set(nodes) and (known or not planned)
