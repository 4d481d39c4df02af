# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Borrows HA rules: they are disabled for a while."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from ...api import read
from ...api.errors import MaybeSent, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.ha.ha_config import HaRule
from ...model.records.record import RULE_DISABLED, WorkRecord
from ...planning.loans.loan import Loan
from ...planning.placement.plan import Move
from ..rights import read_rights, require_privileges
from .lender import Lender


def require_right_to_relax(session: Session, moves: Iterable[Move]) -> None:
    """Require the privilege to disable HA rules if one of the moves needs that.

    :raises PermissionDenied: one of the moves needs a rule disabled, and the user may not do that.
    """
    if any(move.relaxes for move in moves):
        require_privileges(read_rights(session), ["drain.relax"], "to disable HA rules (the feature ha of api_access)")


def disable_rules(lender: Lender, names: Collection[str]) -> list[str]:
    """Record and disable the named HA rules, and return the names of those that were in force.

    A rule that somebody else has disabled is not ours to enable.
    """
    rules = [rule for rule in read.ha_rules(lender.session) if rule.id in names and not rule.disabled]
    if rules:
        lender.record(Loan(RULE_DISABLED, rule.id) for rule in rules)
    for rule in rules:
        switch_rule(lender.session, rule, disabled=True)
    return [rule.id for rule in rules]


def rules_to_reenable(session: Session, record: WorkRecord) -> list[HaRule]:
    """Return the rules that the work has disabled, and that nobody has enabled or deleted since."""
    if not record.disabled_rules:
        return []
    rules = session.retry(lambda: read.ha_rules(session))
    return [rule for rule in rules if rule.disabled and rule.id in record.disabled_rules]


def switch_rule(session: Session, rule: HaRule, *, disabled: bool) -> None:
    """Disable or enable an HA rule, and verify the change.

    :raises TaskFailed: the change has not taken effect.
    """
    change = {"disable": True} if disabled else {"delete": "disable"}
    with ignoring(MaybeSent):
        session.put(f"/cluster/ha/rules/{rule.id}", {"type": rule.type, **change})
    rules = session.retry(lambda: read.ha_rules(session))
    if any(found.id == rule.id and found.disabled is not disabled for found in rules):
        wanted = "disabled" if disabled else "enabled"
        raise TaskFailed(f"The HA rule {rule.id} could not be {wanted}. Run this again.")
