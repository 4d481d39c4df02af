# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turns on what a drain has turned off in HA: rules, failback and the balancer."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from ...api.errors import MobilityError
from ...model.ha.timing import HA_NOTICES_S
from ...model.records.record import BALANCER_OFF, FAILBACK_OFF, RULE_DISABLED, WorkRecord
from ...planning.loans.loan import Loan, loans_of_kind
from ...work.report import Report
from ..loans.failback import may_borrow_failback
from ..loans.give_back import Returns, give_back, still_owed
from ..loans.lender import Lender
from .record import KIND, DrainRecord

_MAY_STAY_OFF = (FAILBACK_OFF, BALANCER_OFF)
_SETTINGS = {RULE_DISABLED: "The HA rule", FAILBACK_OFF: "The failback of", BALANCER_OFF: "The option"}


def give_back_unneeded(work: DrainRecord, report: Report, *, check: bool = False) -> Returns:
    """Give back the settings that make HA migrate no guest of the drain."""
    lender = Lender(work.records, None if check else work.require_lease, report)
    # An account with fewer privileges than that of the drain still brings the guests back.
    lacks_right = work.ha_loans and not may_borrow_failback(work.session)
    returns = give_back(lender, work.ha_loans, tolerated=_MAY_STAY_OFF if lacks_right else [BALANCER_OFF])
    _settle(lender, returns)
    if not check and not loans_of_kind(work.record, FAILBACK_OFF):
        returns.given += _end_shared_pauses(work, report)
    return returns


def leave_to_ha(
    work: DrainRecord, report: Report, *, check: bool, kept: Collection[Loan], keeps_pause: bool = False
) -> Returns:
    """Give back all settings but those that are kept, even if HA then migrates guests.

    :param keeps_pause: whether HA's balancer stays paused even if no failback stays off.
    """
    lender = Lender(work.records, None if check else work.require_lease, report)

    def end(loans: Sequence[Loan]) -> Returns:
        ended = give_back(lender, loans, released=work.released, is_ending=True, tolerated=_MAY_STAY_OFF)
        _settle(lender, ended)
        return ended

    pauses = loans_of_kind(work.record, BALANCER_OFF)
    returns = end([loan for loan in work.ha_loans if loan not in kept and loan not in pauses])
    returns.owed += still_owed(work.records, kept)
    if keeps_pause or any(loan.kind == FAILBACK_OFF for loan in returns.kept):
        returns.owed += still_owed(work.records, pauses)
        return returns
    if returns.given and not check and (pauses or _pausing_for_others(work)):
        # In a round of HA, the balancer comes before failback. It rests once a guest migrates.
        work.session.clock.sleep(HA_NOTICES_S)
    returns.add(end(pauses))
    if not check:
        returns.given += _end_shared_pauses(work, report)
    return returns


def _settle(lender: Lender, returns: Returns) -> None:
    lender.forget(returns.settled)
    if lender.require_lease is None:
        for loan in returns.given:
            lender.report.say(f"  {_SETTINGS[loan.kind]} {loan.subject} will be enabled again")


def _pausing_for_others(work: DrainRecord) -> list[WorkRecord]:
    """Return the other drains that have paused the balancer, and no longer need that themselves."""
    pausing = [other for other in work.others if other.kind == KIND and loans_of_kind(other, BALANCER_OFF)]
    return [other for other in pausing if not loans_of_kind(other, FAILBACK_OFF) and not work.records.is_running(other)]


def _end_shared_pauses(work: DrainRecord, report: Report) -> list[Loan]:
    """Turn on the balancer that another drain has left paused for this one. Return what was given back."""
    given = []
    for other in _pausing_for_others(work):
        try:
            given += _end_pause_of(other.subject, work, report)
        except MobilityError as error:
            warning = f"HA's balancer may still be paused for the drain of {other.subject}: {error.message}"
            work.session.written.warnings.append(f"{warning} End that drain with state=returned.")
    return given


def _end_pause_of(node: str, work: DrainRecord, report: Report) -> list[Loan]:
    with work.records.acquire(KIND, node) as lease:
        lender = Lender(work.records, lambda: lease, report)
        returns = give_back(lender, loans_of_kind(lease.record, BALANCER_OFF))
        lender.forget(returns.settled)
    return returns.given
