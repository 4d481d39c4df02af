# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Disables HA rules for a while, notes them in the record of work, and enables them again."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from ...api import read
from ...api.errors import MaybeSent, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import HaRule
from ...model.records.record import RULE_DISABLED, RecordFlag, WorkRecord
from ...planning.placement.plan import Move
from ...planning.placement.relaxing import members_sharing_a_node
from ...work.record import Lease
from ...work.report import Report
from ..locate import read_resources
from ..rights import read_rights, require_privileges


def require_right_to_relax(session: Session, moves: Iterable[Move]) -> None:
    """Require the privilege to disable HA rules if one of the moves needs that.

    :raises PermissionDenied: one of the moves needs a rule disabled, and the user may not do that.
    """
    if any(move.relaxes for move in moves):
        require_privileges(read_rights(session), ["drain.relax"], "to disable HA rules (the feature ha of api_access)")


def disable_rules(session: Session, lease: Lease, names: Collection[str]) -> list[str]:
    """Record and disable the named HA rules, and return the names of those that were in force.

    A rule that somebody else has disabled is not ours to enable.
    """
    rules = [rule for rule in read.ha_rules(session) if rule.id in names and not rule.disabled]
    if rules:
        flags = [RecordFlag(RULE_DISABLED, rule.id) for rule in rules]
        lease.save(flags=tuple(dict.fromkeys([*lease.record.flags, *flags])))
    for rule in rules:
        switch_rule(session, rule, disabled=True)
    return [rule.id for rule in rules]


def rules_to_reenable(session: Session, record: WorkRecord) -> list[HaRule]:
    """Return the rules that the work has disabled, and that nobody has enabled or deleted since."""
    if not record.disabled_rules:
        return []
    rules = session.retry(lambda: read.ha_rules(session))
    return [rule for rule in rules if rule.disabled and rule.id in record.disabled_rules]


def enable_rules(
    session: Session, record: WorkRecord, require_lease: Callable[[], Lease] | None, report: Report
) -> bool:
    """Enable each rule that the work has disabled once its guests are apart; return whether any was.

    While they share a node, an enabled rule would make the HA manager move them itself, without any check.

    :param require_lease: the function that returns the lease of the record; None in check mode.
    """
    if not record.disabled_rules:
        return False
    owed = rules_to_reenable(session, record)
    guests = session.retry(lambda: read_resources(session)).guests
    due = [rule for rule in owed if not members_sharing_a_node(rule, guests)]
    for rule in due:
        if require_lease is not None:
            require_lease().check()
            switch_rule(session, rule, disabled=False)
        verb = "will be" if require_lease is None else "is"
        report.say(f"  The HA rule {rule.id} {verb} enabled again")
    settled = set(record.disabled_rules) - {rule.id for rule in owed if rule not in due}
    if require_lease is not None and settled:
        forget_rules(require_lease(), settled)
    return bool(due)


def forget_rules(lease: Lease, names: Collection[str]) -> None:
    """Remove the named rules from those that the record lists as disabled."""
    paid = {RecordFlag(RULE_DISABLED, name) for name in names}
    lease.save(flags=tuple(flag for flag in lease.record.flags if flag not in paid))


def still_disabled_warnings(session: Session, record: WorkRecord, *, giving_up: bool = False) -> list[str]:
    """Return a sentence for each rule that stays disabled because its guests share a node."""
    rules = rules_to_reenable(session, record)
    if not rules:
        return []
    guests = session.retry(lambda: read_resources(session)).guests
    warnings = []
    for rule in rules:
        if together := members_sharing_a_node(rule, guests):
            warnings.append(_why_disabled(rule, together, giving_up))
    return warnings


def _why_disabled(rule: HaRule, together: list[Guest], giving_up: bool) -> str:
    first = [guest.label for guest in together if guest.node == together[0].node]
    then = f"run: ha-manager rules set {rule.type} {rule.id} --delete disable" if giving_up else "run this again."
    return (
        f"The HA rule {rule.id} stays disabled, because {format_short_list(first)} share {together[0].node}. Migrate"
        f" them apart with pve.mobility.migrate, then {then}"
    )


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
