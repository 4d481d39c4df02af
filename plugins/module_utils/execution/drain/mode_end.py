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
    # A switch that is refused must change nothing.
    will_wait = maintenance.run(session, wish, host, check=True)["changed"] and wish.wait and not check
    if will_wait and any(loan.kind == FAILBACK_OFF for loan in loans):
        wish = replace(wish, began=session.clock.monotonic())
        _await_boot(session, wish)
    first = last = _give_back(session, wish.node, loans, report, check=check, is_last=not will_wait)
    try:
        result = maintenance.run(session, wish, host, check, report)
    except MobilityError:
        session.written.warnings += describe_borrowed(wish.node, _read_loans(session, wish.node))
        raise
    if will_wait:
        # Now HA no longer takes the second best node instead.
        last = _give_back(session, wish.node, _read_loans(session, wish.node), report, check=False, is_last=True)
    if last.frees_guests and not check:
        report.say(f"  HA may now migrate guests back to {wish.node}. This task does not follow them.")
    return result | {"changed": result["changed"] or first.changed, "warnings": [*last.warnings, *result["warnings"]]}


def _await_boot(session: Session, wish: maintenance.MaintenanceRequest) -> None:
    """Wait for a node that reboots, as the switch would. The way home cannot be checked before."""
    clock = session.clock
    until = clock.monotonic() + (wish.timeout or math.inf)
    answers = partial(node_answers, session, wish.node)

    def is_member() -> bool:
        return find_node(read_resources(session), wish.node).status != "offline"

    if session.retry(answers) or not wait(is_member, clock, until, _POLL, wish.node):
        return
    # The switch does not need the node's API, so a node on which that is broken must not use up the time.
    patience = min(_SERVICES_START_S, (until - clock.monotonic()) / 2)
    if wait(answers, clock, clock.monotonic() + patience, _POLL, wish.node):
        # Its storages, and its state in HA, follow.
        clock.sleep(HA_NOTICES_S)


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
            keeps_pause = bool(kept) or not is_last
            has_paused = False
            if failback and keeps_pause:
                has_paused = way.pause_balancer()
            returns = leave_to_ha(work, report, check=check, kept=kept, keeps_pause=keeps_pause)
    except MobilityError as error:
        named = describe_borrowed(node, loans)
        return _GivenBack([error.message, *(text for text in named if text not in error.message)])
    return _GivenBack(
        [*dict.fromkeys(kept.values()), *returns.sentences()],
        changed=has_paused or bool(returns.given),
        frees_guests=any(loan.kind != BALANCER_OFF for loan in returns.given),
    )
