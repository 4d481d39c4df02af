# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Borrows the failback of HA-managed guests, so that HA leaves them on a node that their rule does not prefer."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial

from ...api import read
from ...model.ha.ha_config import NODES, fails_back
from ...model.records.record import FAILBACK_OFF
from ...planning.loans.loan import Loan
from .lender import Lender


def turn_failback_off(lender: Lender, sids: Collection[str]) -> list[str]:
    """Record and turn off the failback of these HA resources. Return those for which it was on.

    Before 9.0 it is a setting of the group. All its members are recorded, because the upgrade copies it to them.
    """
    session = lender.session
    resources = {resource.sid: resource for resource in session.retry(partial(read.ha_resources, session))}
    rules = [rule for rule in session.retry(partial(read.ha_rules, session)) if rule.type == NODES]
    loans: list[Loan] = []
    settings: dict[tuple[str, str], None] = {}
    for rule in rules:
        for sid in sorted(resources.keys() & set(sids) & set(rule.sids)):
            if not fails_back(resources[sid], [rule]):
                continue
            group = rule.id if rule.group else ""
            loans += [Loan(FAILBACK_OFF, member, group) for member in (rule.sids if group else [sid])]
            settings["" if group else sid, group] = None
    if loans:
        lender.record(loans)
    for sid, group in settings:
        switch_failback(lender, sid, group, on=False)
    return sorted({loan.subject for loan in loans}.intersection(sids))


def switch_failback(lender: Lender, sid: str, group: str, *, on: bool) -> None:
    """Set the failback of an HA group, or of a resource if ``group`` is empty. On is the default, and is not stored."""
    if group:
        path, off = f"/cluster/ha/groups/{group}", {"nofailback": "1"}
    else:
        path, off = f"/cluster/ha/resources/{sid}", {"failback": "0"}
    lender.put(path, {"delete": ",".join(off)} if on else off)
