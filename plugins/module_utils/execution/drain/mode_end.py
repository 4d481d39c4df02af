# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ends maintenance mode for the module ``node_maintenance``, and gives back what the node's drain has borrowed.

The settings come first. HA then brings the guests home as soon as the mode ends, and the switch follows them.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from ...api.errors import MobilityError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.ha.timing import HA_NOTICES_S
from ...model.records.record import BALANCER_OFF, FAILBACK_OFF, RULE_DISABLED
from ...planning.loans.loan import Loan, loans_of_kind
from ...planning.loans.way_home import why_not_straight_home
from ...work.engine import wait
from ...work.record import Records
from ...work.report import Report
from ..executor import maintenance
from ..locate import find_node, read_resources
from ..node.host import Host
from .borrowed import describe_borrowed
from .giving_back import leave_to_ha
from .record import KIND, DrainRecord
from .request import DrainRequest
from .way_back import WayBack, node_answers

_POLL = 5.0
_SERVICES_START_S = 120.0
"""Seconds within which a node that has joined the cluster answers."""


@dataclass(frozen=True, slots=True)
class _GivenBack:
    """What one attempt to give the settings back has done.

    :ivar warnings: the sentences about those that stay off.
    :ivar frees_guests: whether HA may migrate guests because of it.
    """

    warnings: list[str]
    changed: bool = False
    frees_guests: bool = False


def end_mode(
    session: Session, wish: maintenance.MaintenanceRequest, host: Host | None, report: Report, *, check: bool
) -> dict[str, Any]:
    """Take a node out of maintenance mode, and return the module's result. What stays borrowed is a warning."""
    loans = _read_loans(session, wish.node)
    if not loans:
        return maintenance.run(session, wish, host, check, report)
    wish = replace(wish, began=session.clock.monotonic())
    until = session.clock.monotonic() + (wish.timeout or math.inf)
    may_wait = wish.wait and not check
    # A switch that is refused must change nothing.
    awaits_switch = maintenance.run(session, wish, host, check=True)["changed"] and may_wait
    has_failback = any(loan.kind == FAILBACK_OFF for loan in loans)
    is_down = may_wait and has_failback and not session.retry(partial(node_answers, session, wish.node))
    if is_down and awaits_switch:
        # The switch would wait for the node too.
        wait(partial(_is_member, session, wish.node), session.clock, until, _POLL, wish.node)
        _await_services(session, wish.node, until)
    first = last = _give_back(session, wish.node, loans, report, check=check, is_last=not awaits_switch)
    try:
        result = maintenance.run(session, wish, host, check, report)
    except MobilityError:
        session.written.warnings += describe_borrowed(wish.node, _read_loans(session, wish.node))
        raise
    if is_down and not awaits_switch:
        _await_services(session, wish.node, until)
    if is_down or awaits_switch:
        # Now the node can be checked, and HA no longer takes the second best node instead.
        last = _give_back(session, wish.node, _read_loans(session, wish.node), report, check=False, is_last=True)
    if last.frees_guests and not check:
        report.say(f"  HA may now migrate guests back to {wish.node}. This task does not follow them.")
    changed = result["changed"] or first.changed or last.changed
    return result | {"changed": changed, "warnings": [*last.warnings, *result["warnings"]]}


def _is_member(session: Session, node: str) -> bool:
    return find_node(read_resources(session), node).status != "offline"


def _await_services(session: Session, node: str, until: float) -> None:
    """Wait until a node that has just booted can be checked. Each step leaves half of the time to the switch."""
    clock = session.clock

    def at_most(seconds: float) -> float:
        return max(0.0, min(seconds, (until - clock.monotonic()) / 2))

    if not session.retry(partial(_is_member, session, node)):
        return
    if wait(partial(node_answers, session, node), clock, clock.monotonic() + at_most(_SERVICES_START_S), _POLL, node):
        # Its storages, and its state in HA, follow.
        clock.sleep(at_most(HA_NOTICES_S))


def _read_loans(session: Session, node: str) -> list[Loan]:
    """Return what the drain of the node has turned off in HA. The switch itself needs no privilege on records."""
    with ignoring(MobilityError):
        if record := Records(session).find(KIND, node):
            return loans_of_kind(record, RULE_DISABLED, FAILBACK_OFF, BALANCER_OFF)
    return []


def _give_back(
    session: Session, node: str, loans: Sequence[Loan], report: Report, *, check: bool, is_last: bool
) -> _GivenBack:
    """Give back the settings for which that is safe.

    :param is_last: whether the task ends after this. Until then, HA's balancer is paused.
    """
    request = DrainRequest(node)
    try:
        with DrainRecord(session, request) as work:
            way = WayBack(work, request, report, check=check, timed=False)
            failback = loans_of_kind(work.record, FAILBACK_OFF)
            kept = dict.fromkeys(failback, f"{node} is not online, so the return of its guests cannot be checked.")
            if find_node(read_resources(session), node).online:
                kept = way.failback_to_keep(partial(why_not_straight_home, node, loans))
            has_paused = False
            if kept or (failback and not is_last):
                has_paused = way.pause_balancer()
            returns = leave_to_ha(work, report, check=check, kept=kept, keeps_pause=not is_last)
    except MobilityError as error:
        named = describe_borrowed(node, loans)
        return _GivenBack([error.message, *(text for text in named if text not in error.message)])
    return _GivenBack(
        [*dict.fromkeys(kept.values()), *returns.sentences()],
        changed=has_paused or bool(returns.given),
        frees_guests=any(loan.kind != BALANCER_OFF for loan in returns.given),
    )
