# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Work of this collection that nobody has finished."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.quantity import count
from ..model.record import WorkRecord, utc
from .finding import Finding, Kind, Severity
from .scope import Scope

UNFINISHED = Kind("work-unfinished", Severity.WARN, "ansible-playbook pve.mobility.status shows how to finish it")


def unfinished(scope: Scope) -> Iterator[Finding]:
    """Report records that no run owns, when the whole cluster is checked."""
    for work in scope.state.work if scope.only_nodes is None else ():
        title = WorkRecord(work.kind, work.subject).title
        if not work.readable:
            yield UNFINISHED.found(f"the record of the {title} cannot be read", work=work.kind)
        elif work.lease_until <= scope.now:
            debts = ((work.stopped, "shut down"), (work.away, "away"))
            listed = "".join(f", {count(number, 'guest')} {words}" for number, words in debts if number)
            yield UNFINISHED.found(f"the {title} was left unfinished at {utc(work.updated)}{listed}", work=work.kind)
