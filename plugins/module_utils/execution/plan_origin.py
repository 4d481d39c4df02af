# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which cluster a plan was made for."""

from __future__ import annotations

from ..api.session import Session
from ..compat.plans import fits_cluster
from ..planning.placement.plan import Plan
from .locate import read_resources
from .node.identity import CERTIFICATES, ca_fingerprint


def is_for_cluster(session: Session, plan: Plan) -> bool:
    """Return whether the plan is for this cluster. Another one may have the same name, but not the same CA."""
    if plan.ca_fingerprint:
        return plan.ca_fingerprint == ca_fingerprint(session.get(CERTIFICATES))
    name = next((row["name"] for row in session.get("/cluster/status") or () if row.get("type") == "cluster"), None)
    seen = read_resources(session)
    return fits_cluster(plan, name, (node.name for node in seen.nodes), seen.guests)
