# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turns on the HA rules and the failback that a drain has turned off."""

from __future__ import annotations

from collections.abc import Collection

from ...model.ha.timing import HA_NOTICES_S
from ...model.records.record import BALANCER_OFF, FAILBACK_OFF, RULE_DISABLED
from ...planning.loans.loan import Loan, loans_of_kind
from ...work.report import Report
from ..loans.failback import may_borrow_failback
from ..loans.give_back import Returns, give_back, still_owed
from ..loans.lender import Lender
from .balancer import pausing_for_others
from .record import DrainRecord

_SETTINGS = {RULE_DISABLED: "The HA rule", FAILBACK_OFF: "The failback of"}


def give_back_unneeded(work: DrainRecord, report: Report, *, check: bool = False) -> Returns:
    """Give back the settings that make HA migrate no guest of the drain."""
    lender = Lender(work.records, None if check else work.require_lease, report)
    # An account with fewer privileges than that of the drain still brings the guests back.
    lacks_right = work.guest_loans and not may_borrow_failback(work.session)
    returns = give_back(lender, work.guest_loans, tolerated=[FAILBACK_OFF] if lacks_right else [])
    _settle(lender, returns)
    return returns


def leave_to_ha(work: DrainRecord, report: Report, *, check: bool, kept: Collection[Loan]) -> Returns:
    """Give back all rules and failback but those that are kept, even if HA then migrates guests."""
    lender = Lender(work.records, None if check else work.require_lease, report)
    loans = [loan for loan in work.guest_loans if loan not in kept]
    returns = give_back(lender, loans, released=work.released, is_ending=True, tolerated=[FAILBACK_OFF])
    _settle(lender, returns)
    returns.owed += still_owed(work.records, kept)
    return returns


def await_failback(work: DrainRecord, returns: Returns) -> None:
    """Let HA act on what :func:`leave_to_ha` has given back, before a paused balancer is resumed."""
    if returns.given and (loans_of_kind(work.record, BALANCER_OFF) or pausing_for_others(work)):
        # In a round of HA, the balancer comes before failback. It rests once a guest migrates.
        work.session.clock.sleep(HA_NOTICES_S)


def _settle(lender: Lender, returns: Returns) -> None:
    lender.forget(returns.settled)
    if lender.require_lease is None:
        for loan in returns.given:
            lender.report.say(f"  {_SETTINGS[loan.kind]} {loan.subject} will be enabled again")
