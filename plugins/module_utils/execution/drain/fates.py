# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result ``guests`` of a drain, which the role hands to the user's own tasks."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...api.session import Session
from ...planning.fates import fates, guest_rows
from ...planning.placement.plan import plan_from
from ..locate import read_resources


def guests_of(session: Session, result: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the guests of the plan in a result, and those that were shut down earlier and are started now."""
    planned = {row["vmid"]: ("shutdown", "") for row in result.get("started", ())}
    if result.get("plan"):
        planned = fates(plan_from(result["plan"]), result["step"]) | planned
    return guest_rows(session.insist(lambda: read_resources(session)).guests, planned) if planned else []
