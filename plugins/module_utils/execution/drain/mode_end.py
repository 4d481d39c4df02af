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
    will_wait = maintenance.run(session, wish, host, check=True)["changed"] and wish.wait and not check
    has_given, warnings = _give_back(session, wish.node, loans, report, check=check, is_last=not will_wait)
    try:
        result = maintenance.run(session, wish, host, check, report)
    except MobilityError:
        session.written.warnings += describe_borrowed(wish.node, _read_loans(session, wish.node))
        raise
    is_unfollowed = has_given and not result["changed"]
    if will_wait and (loans := _read_loans(session, wish.node)):
        # Now the node can be checked, and HA no longer takes the second best node instead.
        is_unfollowed, warnings = _give_back(session, wish.node, loans, report, check=False, is_last=True)
        is_unfollowed &= any(loan.kind != BALANCER_OFF for loan in loans)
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
    session: Session, node: str, loans: Sequence[Loan], report: Report, *, check: bool, is_last: bool
) -> tuple[bool, list[str]]:
    """Give back the settings for which that is safe. Return whether there were any, and warnings about the others.

    :param is_last: whether the task ends after this. Until then, HA's balancer is paused.
    """
    request = DrainRequest(node)
    try:
        with DrainRecord(session, request) as work:
            way = WayBack(work, request, report, check=check, timed=False)
            failback = loans_of_kind(work.record, FAILBACK_OFF)
            if failback and not is_last:
                way.pause_balancer()
            kept = dict.fromkeys(failback, f"{node} is not online, so the return of its guests cannot be checked.")
            if find_node(read_resources(session), node).online:
                kept = way.failback_to_keep(partial(why_not_straight_home, node, loans))
            staying = [*kept, *(loans_of_kind(work.record, BALANCER_OFF) if kept or not is_last else ())]
            due = [loan for loan in work.ha_loans if loan not in staying]
            returns = work.give_back(report, check=check, ending=due)
            returns.owed += still_owed(work.records, staying)
    except MobilityError as error:
        named = describe_borrowed(node, loans)
        return False, [error.message, *(text for text in named if text not in error.message)]
    return bool(returns.given), [*dict.fromkeys(kept.values()), *returns.sentences()]
