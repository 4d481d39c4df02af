# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Borrows the failback of HA-managed guests, so that HA leaves them on a node that their rule does not prefer.

A running guest is never taken away from HA instead: a node without active HA services has no watchdog, so the guest
could run twice.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from functools import partial

from ...api import read
from ...api.session import Session
from ...model.ha.ha_config import HaRule, partner_groups
from ...model.records.record import FAILBACK_OFF, RecordFlag
from ...model.software.release import parse_version
from ...planning.loans.loan import Loan
from ..rights import missing_privileges, read_rights
from .lender import Lender


def may_borrow_failback(session: Session) -> bool:
    """Return whether this account may change HA's settings."""
    return not missing_privileges(read_rights(session), ["drain.relax"])


def borrow_failback(lender: Lender, loans: Collection[Loan], limits: Iterable[RecordFlag] = ()) -> None:
    """Record loans of :func:`failback_loans`, and then turn their failback off.

    :param limits: the flags of the options that the return of these guests has to obey.
    """
    if loans:
        lender.record(loans, limits)
    settings = (("", loan.detail) if loan.detail else (loan.subject, "") for loan in loans)
    for sid, group in dict.fromkeys(settings):
        switch_failback(lender, sid, group, on=False)


def failback_loans(session: Session, sids: Collection[str]) -> list[Loan]:
    """Return the loans after which HA leaves these resources where they are, whether or not a rule names them.

    Before 9.0, only groups have the setting. All members are recorded, because the upgrade copies it to them.
    """
    rules = session.retry(partial(read.ha_rules, session))
    if not _resources_have_failback(session, rules):
        groups = [rule for rule in rules if rule.failback and set(sids).intersection(rule.sids)]
        return [Loan(FAILBACK_OFF, member, group.id) for group in groups for member in group.sids]
    together = partner_groups(rules)
    wanted = set(sids).union(*(together.get(sid, ()) for sid in sids))
    resources = session.retry(partial(read.ha_resources, session))
    return [Loan(FAILBACK_OFF, resource.sid) for resource in resources if resource.sid in wanted and resource.failback]


def _resources_have_failback(session: Session, rules: Collection[HaRule]) -> bool:
    if rules:
        return not any(rule.group for rule in rules)
    return parse_version(session.retry(partial(session.get, "/version"))["version"]) >= (9,)


def switch_failback(lender: Lender, sid: str, group: str, *, on: bool) -> None:
    """Set the failback of an HA group, or of a resource if ``group`` is empty. On is the default, and is not stored."""
    if group:
        path, off = f"/cluster/ha/groups/{group}", {"nofailback": "1"}
    else:
        path, off = f"/cluster/ha/resources/{sid}", {"failback": "0"}
    lender.put(path, {"delete": ",".join(off)} if on else off)
