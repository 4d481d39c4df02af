# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The run that borrows settings or gives them back, and how it writes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from ...api.errors import MaybeSent, MobilityError, NodeUnreachable, PermissionDenied
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.records.record import RecordFlag
from ...planning.loans.kinds import as_arguments
from ...planning.loans.loan import Loan, without_loans
from ...work.record import Lease, Records
from ...work.report import SILENT, Report
from ..node.host import Host, usable_host


@dataclass(frozen=True, slots=True)
class Lender:
    """One run's means to change settings.

    :ivar require_lease: the function that returns the lease of the run's record; None in check mode.
    :ivar host: a root shell for what the token may not do; None if the command has no such shell.
    :ivar end_maintenance: the function that ends HA maintenance mode of nodes, and follows the guests that return.
    """

    records: Records
    require_lease: Callable[[], Lease] | None
    report: Report = SILENT
    host: Host | None = None
    end_maintenance: Callable[[Sequence[str]], None] | None = None

    @property
    def session(self) -> Session:
        return self.records.session

    def require_ownership(self) -> None:
        """Verify that the run still owns its record, before a write."""
        if self.require_lease is not None:
            self.session.retry(self.require_lease().check)

    def record(self, loans: Iterable[Loan], more: Iterable[RecordFlag] = ()) -> None:
        """Write loans and further flags to the record, before the settings are changed."""
        if self.require_lease is not None:
            lease = self.require_lease()
            lease.save(flags=tuple(dict.fromkeys([*lease.record.flags, *(loan.flag for loan in loans), *more])))

    def forget(self, loans: Sequence[Loan]) -> None:
        """Take settled loans out of the record."""
        if loans and self.require_lease is not None:
            lease = self.require_lease()
            lease.save(flags=without_loans(lease.record.flags, loans))

    def put(self, path: str, parameters: Mapping[str, str], *, as_root: bool = False) -> None:
        """Change a setting through the API, or as root on a node if the token may not."""
        self.require_ownership()
        try:
            if not as_root:
                self._put_until_answered(path, parameters)
                return
        except PermissionDenied:
            if self.host is None:
                raise
        self.shell().read("pvesh", "set", path, *as_arguments(parameters))

    def _put_until_answered(self, path: str, parameters: Mapping[str, str]) -> None:
        """Send a write, and once more if its answer is lost. To set a value twice does no harm."""
        with ignoring(MaybeSent):
            self.session.retry(lambda: self.session.put(path, dict(parameters)))
            return
        self.session.retry(lambda: self.session.put(path, dict(parameters)))

    def shell(self) -> Host:
        """Return the shell of the task's host, or of another node if that is the one that has failed.

        :raises NodeUnreachable: no node that is online answers.
        """
        session = self.session
        online = [row["name"] for row in session.get("/cluster/status") if row.get("online")]
        host = usable_host(self.host, session)
        if host is not None and host.prove(session, None) in online:
            return host
        for name in online if self.host is not None else ():
            with ignoring(MobilityError):
                if session.host_of is not None and (host := usable_host(session.host_of(session, name), session)):
                    return host
        raise NodeUnreachable("No node that is online answers by SSH. Add the other nodes to the inventory.")
