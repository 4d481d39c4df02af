# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``export_info``: the variables that describe a cluster, and a file with them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...api.errors import Conflict, PermissionDenied
from ...api.session import Session
from ...model.guests.known_guests import identities_text
from ...model.records.recovery import holding_recovery_node
from ...model.verdicts.pending_undo import owed_settings
from ...planning.drift.export import export_sections
from ...planning.drift.found import FoundCluster
from ...planning.drift.text import file_text
from ..guest.identity import read_occupants
from ..locate import read_resources
from ..rights import read_rights, require_privileges
from ..snapshot.paused import refuse_exporting_borrowed_rates
from .outdated import known_identities, refresh_variables
from .read import read_found_cluster, why_unknown
from .resolve import read_comparison
from .update import Update
from .wanted import read_wanted


def run(session: Session, previous: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """Export the cluster as variables, and return the result of ``export_info``.

    :param previous: the variables of a file. The result has them with the changes of the cluster.
    :raises MobilityError: the file would be incomplete, or hold a passing state.
    """
    require_privileges(read_rights(session), ["export_info"], "for a complete export")
    resources = read_resources(session)
    known = known_identities(previous or {})
    new = [guest.vmid for guest in resources.guests if guest.vmid not in known or not known[guest.vmid].has_marks]
    occupants = read_occupants(session, resources, known.items(), also=new)
    base = refresh_variables(previous, resources, occupants) if previous is not None else None
    seen = read_comparison(session, read_wanted(base.variables), lenient=True) if base is not None else None
    found = seen.found if seen is not None else read_found_cluster(session)
    _require_settled(found)
    parts = export_sections(found, identities_text(occupants, known))
    name = found.state.name or found.state.local or ""
    variables = {key: value for part in parts for key, value in part.variables.items()}
    notes = [note for part in parts for note in part.notes]
    if seen is not None and base is not None:
        update = Update(seen, base.variables, variables)
        variables = update.run()
        notes = [*base.notes, *update.notes]
    return {
        "changed": False,
        "cluster": name,
        "variables": variables,
        "notes": notes,
        "text": file_text(name, parts, {guest.vmid: guest.name for guest in found.state.guests}),
    }


def _require_settled(found: FoundCluster) -> None:
    """Refuse to export a cluster that is partly hidden, or has temporary changes of unfinished work."""
    for why in [*found.hidden.values(), why_unknown(found.state, "ha")]:
        if why:
            raise PermissionDenied(f"The export would be incomplete. {why}")
    for owed in owed_settings(found.records):
        raise Conflict(f"The file would keep a change that is only temporary. {owed.refusal}")
    refuse_exporting_borrowed_rates(found.records)
    if any(map(holding_recovery_node, found.state.replication_jobs)):
        raise Conflict("Unfinished work keeps replication jobs disabled. Finish it first: see pve.mobility.status.")
