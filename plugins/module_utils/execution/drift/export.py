# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``export_info``: the variables that describe a cluster, and a file with them."""

from __future__ import annotations

from typing import Any

from ...api.errors import Conflict, PermissionDenied
from ...api.session import Session
from ...model.recovery import holder
from ...planning.drift.export import sections
from ...planning.drift.text import file_text
from ..rights import read_rights, require
from .debts import KIND
from .read import read_found, why_unknown


def run(session: Session) -> dict[str, Any]:
    """Return the module's result. :raises MobilityError: the file would be incomplete, or hold a passing state."""
    require(read_rights(session), ["export_info"], "for a complete export")
    found = read_found(session)
    for why in filter(None, [*found.hidden.values(), why_unknown(found.state, "ha")]):
        raise PermissionDenied(f"The export would be incomplete. {why}")
    if any(map(holder, found.state.replication_jobs)) or any(
        item.kind == KIND and item.flags for item in found.records
    ):
        raise Conflict("Unfinished work keeps replication jobs disabled. Finish it first: see pve.mobility.status.")
    parts = sections(found)
    name = found.state.name or found.state.local or ""
    return {
        "changed": False,
        "cluster": name,
        "variables": {key: value for part in parts for key, value in part.variables.items()},
        "notes": [note for part in parts for note in part.notes],
        "text": file_text(name, parts, {guest.vmid: guest.name for guest in found.state.guests}),
    }
