# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Work of this collection that nobody has finished."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.quantity import format_count
from ..model.records.record import WorkRecord, format_utc
from .finding import Finding, Kind, Severity
from .scope import Scope

UNFINISHED = Kind("work-unfinished", Severity.WARN, "ansible-playbook pve.mobility.status shows how to finish it")


def check_unfinished_work(scope: Scope) -> Iterator[Finding]:
    """Report work that was left unfinished or whose record is unreadable, if all nodes are checked."""
    if scope.only_nodes is not None:
        return
    for work in scope.state.work:
        title = WorkRecord(work.kind, work.subject).title
        if not work.readable:
            yield UNFINISHED.found(f"the record of the {title} cannot be read", work=work.kind)
        elif work.lease_until <= scope.now:
            debts = ((work.stopped, "shut down"), (work.away, "away"))
            listed = "".join(f", {format_count(number, 'guest')} {words}" for number, words in debts if number)
            yield UNFINISHED.found(
                f"the {title} was left unfinished at {format_utc(work.updated)}{listed}", work=work.kind
            )
