# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ends maintenance mode for the module ``node_maintenance``, and gives back what the node's drain has borrowed.

The settings come first. HA then brings the guests home as soon as the mode ends, and the switch follows them.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any

from ...api.errors import MobilityError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.records.record import BALANCER_OFF, FAILBACK_OFF, RULE_DISABLED
from ...planning.loans.loan import Loan, loans_of_kind
from ...planning.loans.way_home import why_not_straight_home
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
    has_given, warnings = _give_back(session, wish.node, loans, report, check=check)
    try:
        result = maintenance.run(session, wish, host, check, report)
    except MobilityError:
        session.written.warnings += warnings
        raise
    is_unfollowed = has_given and not result["changed"]
    if warnings and result["changed"] and wish.wait and not check:
        # Now the node itself is the best one for the guests that HA would have taken to the second best.
        is_unfollowed, warnings = _give_back(session, wish.node, _read_loans(session, wish.node), report, check=False)
    if is_unfollowed:
        report.say(f"  HA may now migrate guests back to {wish.node}. This task does not follow them.")
    return result | {"changed": result["changed"] or has_given, "warnings": [*warnings, *result["warnings"]]}


def _read_loans(session: Session, node: str) -> list[Loan]:
    """Return what the drain of the node has turned off in HA. The switch itself needs no privilege on records."""
    with ignoring(MobilityError):
        if record := Records(session).find(KIND, node):
            return loans_of_kind(record, RULE_DISABLED, FAILBACK_OFF, BALANCER_OFF)
    return []


def _give_back(
    session: Session, node: str, loans: Sequence[Loan], report: Report, *, check: bool
) -> tuple[bool, list[str]]:
    """Give back the settings for which that is safe. Return whether there were any, and warnings about the others."""
    request = DrainRequest(node)
    try:
        with DrainRecord(session, request) as work:
            way = WayBack(work, request, report, check=check, timed=False)
            # A node that still boots cannot be checked. The switch stops migrations that keep failing.
            is_online = find_node(read_resources(session), node).online
            kept = way.failback_to_keep(partial(why_not_straight_home, node, loans)) if is_online else {}
            due = [loan for loan in work.ha_loans if loan not in kept]
            returns = work.give_back(report, check=check, ending=due)
            returns.owed += still_owed(work.records, kept)
    except MobilityError as error:
        named = describe_borrowed(node, loans)
        return False, [error.message, *(text for text in named if text not in error.message)]
    return bool(returns.given), [*dict.fromkeys(kept.values()), *returns.sentences()]
