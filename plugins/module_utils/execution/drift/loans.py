# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives back the HA rules and replication jobs that ``apply`` has borrowed."""

from __future__ import annotations

from collections.abc import Sequence

from ...api.errors import Blocked
from ...planning.loans.loan import Loan
from ..loans.give_back import give_back
from ..loans.lender import Lender
from .run import ApplyRun


def lender_of(run: ApplyRun) -> Lender:
    return Lender(run.require_lease().records, run.require_lease)


def settle(run: ApplyRun, loans: Sequence[Loan]) -> None:
    """Give loans back, and take them out of the record.

    :raises Blocked: one has to stay.
    """
    lender = lender_of(run)
    returns = give_back(lender, loans)
    lender.forget(returns.settled)
    if returns.owed:
        raise Blocked(" ".join(returns.sentences(with_commands=False)))
