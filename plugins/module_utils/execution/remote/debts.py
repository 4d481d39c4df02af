# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests that are between two clusters, in the record of the source cluster."""

from __future__ import annotations

import math
import re
from contextlib import ExitStack
from dataclasses import dataclass

from ...api.errors import Conflict
from ...api.session import Session
from ...common.codec import Malformed, deserialize, serialize
from ...common.quantity import format_short_list
from ...model.ha.ha_config import HaRule
from ...model.moves.remote import HA_SETTINGS, Transfer
from ...model.records.record import RecordFlag
from ...work.record import Lease, Records
from .request import RemoteRequest

KIND = "remote"
LEASE_S = 600
CHECK_S = 5.0
"""Seconds within which changes share one check that this run still owns the record."""
_NAME = re.compile(r"\w[\w.:-]*")


@dataclass(frozen=True, slots=True)
class RecordedTransfers:
    """The unfinished moves to another cluster, as the record stores them.

    :ivar ca: the fingerprint of the target cluster's CA.
    :ivar rules: the HA rules of resource affinity, as they were before any of their guests left.
    """

    target: str = ""
    ca: str = ""
    transfers: tuple[Transfer, ...] = ()
    rules: tuple[HaRule, ...] = ()


class TransferRecord:
    """Keep the unfinished moves to another cluster in the record of the source cluster.

    The record is only acquired before the first change.

    :param stack: the exit stack that releases the record.
    """

    def __init__(self, session: Session, request: RemoteRequest, stack: ExitStack) -> None:
        self._records = Records(session, place=request.record)
        self._request = request
        self._stack = stack
        self.found = session.retry(lambda: self._records.find(KIND))
        self._records.require_available(self.found, take_over=request.take_over, discard=request.abandon)
        self._lease: Lease | None = None
        self._checked = -math.inf
        self.warnings: list[str] = []
        try:
            if self.found is not None and self.found.problem:
                raise Malformed(self.found.problem)
            data = deserialize(RecordedTransfers, self.found.data if self.found else {})
            for transfer in data.transfers:
                _validate(transfer)
        except Malformed as problem:
            damage = f"The record of the migration to another cluster cannot be read: {problem}."
            if not request.abandon:
                raise Conflict(f"{damage} Give it up with state=abandoned.") from None
            self.warnings.append(f"{damage} Check HA and replication of the guests that were being migrated.")
            data = RecordedTransfers()
        self.target, self._ca = data.target, data.ca
        self.open = {transfer.vmid: transfer for transfer in data.transfers}
        self.rules = {rule.id: rule for rule in data.rules}

    def bind(self, target: str, ca: str) -> None:
        """Set the target cluster of the record.

        :raises Conflict: the unfinished move has another target.
        """
        if self.open and ca != self._ca:
            raise Conflict(
                f"A migration to another cluster, {self.target}, is not finished. Run it again with that"
                " target_cluster, or with that target_cluster and state=abandoned."
            )
        self.target, self._ca = target, ca

    def lease(self) -> Lease:
        """Return the record's lease, acquiring it on the first call."""
        if self._lease is None:
            request = self._request
            lease = self._records.acquire(KIND, take_over=request.take_over, discard=request.abandon, lease_s=LEASE_S)
            self._stack.enter_context(lease)
            if lease.record.data != (self.found.data if self.found else {}):
                raise Conflict("Another migration to another cluster has just changed the record. Run this again.")
            self._lease = lease
            self.warnings += lease.warnings
        return self._lease

    def guard(self) -> None:
        """Check, at most every few seconds, that this run still owns the record.

        :raises NotOwner: this run no longer owns the record.
        """
        now = self._records.session.clock.monotonic()
        if now - self._checked > CHECK_S:
            self.lease().check()
            self._checked = now

    def keep_alive(self) -> None:
        if self._lease is not None:
            self._lease.keep_alive()

    def save(self) -> None:
        if self._lease is None and not self.open and self.found is None:
            return
        transfers = tuple(self.open.values())
        data = RecordedTransfers(self.target, self._ca, transfers, rules=tuple(self.rules.values()))
        labels = format_short_list([item.origin.label for item in transfers]) or "guests"
        self.lease().save(
            step=f"migrating {labels} to {self.target}",
            flags=tuple(RecordFlag("detached", str(item.vmid)) for item in self.detached()),
            data=serialize(data) if transfers or self.rules else {},
        )
        self._checked = self._records.session.clock.monotonic()

    def detached(self) -> list[Transfer]:
        """Return the unfinished moves whose guests had HA or replication, which a move removes."""
        return [item for item in self.open.values() if item.had.ha is not None or item.had.jobs]


def _validate(transfer: Transfer) -> None:
    """Check the values of a recorded move, because its names become parts of API paths.

    :raises Malformed: the move has a value that is not valid, so the record was edited.
    """
    names = [transfer.source, transfer.target]
    valid = transfer.type in ("qemu", "lxc")
    for vmid, part in ((transfer.vmid, transfer.had), (transfer.target_vmid, transfer.gets)):
        names += [*part.backups, *(rule.id for rule in part.rules)]
        known_settings = set(part.ha or ()) <= set(HA_SETTINGS)
        if not known_settings or not all(job.id == f"{vmid}-{job.number}" for job in part.jobs):
            valid = False
    if not valid or not all(map(_NAME.fullmatch, names)):
        raise Malformed(f"guest {transfer.vmid} has invalid values")
