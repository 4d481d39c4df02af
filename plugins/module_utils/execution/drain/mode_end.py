# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ends maintenance mode for the module ``node_maintenance``, and gives back what the node's drain has borrowed.

The settings come first. HA then brings the guests home as soon as the mode ends, and the switch follows them.
"""

from __future__ import annotations

from typing import Any

from ...api.errors import MobilityError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.records.record import BALANCER_OFF, FAILBACK_OFF, RULE_DISABLED
from ...planning.loans.loan import Loan, loans_of_kind
from ...work.record import Records
from ...work.report import Report
from ..executor import maintenance
from ..loans.give_back import still_owed
from ..locate import find_node, read_resources
from ..node.host import Host
from .borrowed import describe_borrowed
from .record import KIND, DrainRecord
from .request import DrainRequest
from .way_back import WayBack


def end_mode(
    session: Session, wish: maintenance.MaintenanceRequest, host: Host | None, report: Report, *, check: bool
) -> dict[str, Any]:
    """Take a node out of maintenance mode, and return the module's result. What stays borrowed is a warning."""
    loans = _read_loans(session, wish.node)
    if not loans:
        return maintenance.run(session, wish, host, check, report)
    # A switch that is refused must change nothing.
    maintenance.run(session, wish, host, check=True)
    try:
        has_given = _give_back(session, wish.node, report, check=check)
    except MobilityError as error:
        has_given = False
        session.written.warnings += [f"{text} {error.message}" for text in describe_borrowed(wish.node, loans)]
    result = maintenance.run(session, wish, host, check, report)
    if has_given and not result["changed"]:
        report.say(f"  HA may now migrate guests back to {wish.node}. This task does not follow them.")
    return result | {"changed": result["changed"] or has_given}


def _read_loans(session: Session, node: str) -> list[Loan]:
    """Return what the drain of the node has turned off in HA. The switch itself needs no privilege on records."""
    with ignoring(MobilityError):
        if record := Records(session).find(KIND, node):
            return loans_of_kind(record, RULE_DISABLED, FAILBACK_OFF, BALANCER_OFF)
    return []


def _give_back(session: Session, node: str, report: Report, *, check: bool) -> bool:
    """Give back the settings for which that is safe, warn of the others, and return whether there were any."""
    request = DrainRequest(node)
    with DrainRecord(session, request) as work:
        kept = {}
        # A node that still boots cannot be checked. The switch waits for it, and stops migrations that keep failing.
        if find_node(read_resources(session), node).online:
            kept = WayBack(work, request, report, check=check).failback_to_keep()
        returns = work.give_back(report, check=check, ending=[loan for loan in work.ha_loans if loan not in kept])
        returns.owed += still_owed(work.records, kept)
        session.written.warnings += [*dict.fromkeys(kept.values()), *returns.sentences()]
    return bool(returns.given)
