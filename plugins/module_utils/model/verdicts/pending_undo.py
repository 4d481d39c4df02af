# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The changes that unfinished work still has to undo, across all records.

Commands ask here before they change what other work has changed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace

from ..records.record import (
    DETACHED,
    FROM_HA,
    HELD,
    REMINDER,
    RULE_DISABLED,
    RecordedGuest,
    WorkRecord,
    is_unfinished_work,
)
from ..state import ClusterState

_SETTINGS = {
    RULE_DISABLED: "the HA rule {} disabled",
    HELD: "the replication job {} disabled",
    FROM_HA: "the HA resource {} ignored",
    DETACHED: "the guest {} out of HA and replication",
}
"""The flags that stand for settings which a user could have chosen too."""


@dataclass(frozen=True, slots=True)
class OwedSetting:
    """A temporary change that its work will undo.

    :ivar subject: the ID of the rule, the job or the guest.
    """

    kind: str
    subject: str
    record: WorkRecord

    @property
    def refusal(self) -> str:
        """The message that tells the user to finish the other work first."""
        what = _SETTINGS[self.kind].format(self.subject)
        return f"The {self.record.title} keeps {what}. Finish that work first: see pve.mobility.status."


def owed_settings(records: Iterable[WorkRecord]) -> list[OwedSetting]:
    """Return the temporary changes to HA rules, jobs and guests that these records have yet to undo."""
    return [
        OwedSetting(flag.kind, flag.subject.partition(" ")[0], record)
        for record in records
        for flag in record.flags
        if flag.kind in _SETTINGS and record.kind != REMINDER
    ]


def why_setting_is_held(records: Iterable[WorkRecord], kind: str, subjects: Collection[str]) -> str:
    """Return a refusal if other unfinished work has temporarily changed one of these settings."""
    for owed in owed_settings(records):
        if owed.kind == kind and owed.subject in subjects:
            return owed.refusal
    return ""


def unfinished_work(records: Iterable[WorkRecord]) -> list[WorkRecord]:
    """Return the records of unfinished work, except moves to another cluster."""
    return [record for record in records if record.kind != "remote" and is_unfinished_work(record)]


def owed_starts(own: WorkRecord, others: Iterable[WorkRecord]) -> frozenset[int]:
    """Return the VMIDs that this work or other unfinished work has stopped and must start again."""
    return frozenset(debt.vmid for record in (own, *unfinished_work(others)) for debt in record.stopped)


def home_nodes(records: Iterable[WorkRecord]) -> dict[int, str]:
    """Return the one home of each guest that is away: the node from which the earliest work has taken it."""
    debts = [debt for record in records if record.kind != "remote" for debt in record.away]
    debts.sort(key=lambda debt: debt.since, reverse=True)
    return {debt.vmid: debt.home or debt.node for debt in debts}


def with_return_nodes(record: WorkRecord, records: Iterable[WorkRecord], where: Mapping[int, str]) -> WorkRecord:
    """Return the record with the node to which each guest has to return.

    Work that has found a guest away from its home puts it back there only while the earlier work still owes the rest
    of the way.
    """
    owed = {debt for other in records if other.title != record.title for debt in other.away}
    away = []
    for debt in record.away:
        goes_home = where.get(debt.vmid) == debt.home or RecordedGuest(debt.vmid, debt.home) not in owed
        away.append(replace(debt, node=debt.home) if debt.home and goes_home else debt)
    return replace(record, away=tuple(away))


def deferred_returns(state: ClusterState, homes: Mapping[int, str], others: Iterable[WorkRecord]) -> dict[int, str]:
    """Return the guests that cannot go home directly yet, each with the reason.

    A guest that moves to its replica leaves a replica behind. If later work has taken it on to a node that had none,
    the direct way home would leave the replica there.
    """
    replicas = {(job.guest, job.target) for job in state.replication_jobs}
    found = {}
    for record in unfinished_work(others):
        for debt in record.away:
            guest = state.guest(debt.vmid)
            if guest is None or homes.get(debt.vmid) != debt.home or guest.node in (debt.node, debt.home):
                continue
            if guest.type == "qemu" and guest.running:
                # Proxmox VE only moves it to a replica.
                continue
            if (debt.vmid, debt.home) in replicas and (debt.vmid, debt.node) not in replicas:
                found[debt.vmid] = (
                    f"its replica would end on {guest.node} instead of {debt.node}; finish or abandon the"
                    f" {record.title} first"
                )
    return found


def without_guests(record: WorkRecord, debts: Collection[RecordedGuest]) -> WorkRecord:
    """Return the record without its entries for these guests."""
    away = tuple(debt for debt in record.away if debt not in debts)
    stopped = tuple(debt for debt in record.stopped if debt not in debts)
    gone = {debt.vmid for debt in debts}
    return replace(record, away=away, stopped=stopped, ran=tuple(vmid for vmid in record.ran if vmid not in gone))
