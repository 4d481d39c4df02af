# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes and reviews debts: the entries of a record for guests that work has to start again or bring back.

They are reviewed before anything is started or moved for them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...api.session import Session
from ...model.cluster.resources import Guest, Resources
from ...model.guests.guest_config import GuestConfig
from ...model.guests.identity import Identity, Occupants, Sameness, parse_marks
from ...model.records import recovery
from ...model.records.record import RecordedGuest, WorkRecord
from ...model.verdicts import pending_undo
from ...work.record import Lease, Records
from ..locate import read_resources
from .identity import read_occupants
from .unsure_note import note_unsure


@dataclass(frozen=True, slots=True)
class Reviewed:
    """A record after the guests that are gone or replaced were taken out of it.

    :ivar notes: a sentence for each guest that was taken out of the record.
    :ivar unsure: the part of the record about the removed guests that may still be the same ones.
    """

    record: WorkRecord
    notes: list[str] = field(default_factory=list)
    unsure: WorkRecord = field(default_factory=lambda: WorkRecord(""))


def make_debt(vmid: int, node: str, config: GuestConfig | None, home: str = "") -> RecordedGuest:
    """Return the entry of a record for a guest, with the marks by which it is recognized later."""
    return RecordedGuest(vmid, node, home, marks=config.marks if config is not None else "")


def debts_for_departures(
    records: Records, own: WorkRecord, sources: Mapping[int, str], config_of: Callable[[int], GuestConfig | None]
) -> list[RecordedGuest]:
    """Return the debts for guests that leave their nodes. One that other work has taken away keeps its home."""
    others = []
    for record in pending_undo.unfinished_work(records.session.retry(lambda: records.all(fresh=2.0))):
        if record.title != own.title:
            away = tuple(debt for debt in record.away if debt.vmid in sources)
            others.append(replace(record, away=away, stopped=()))
    homes = pending_undo.home_nodes(item.record for item in review_all(records.session, others))
    return [make_debt(vmid, node, config_of(vmid), homes.get(vmid, "")) for vmid, node in sources.items()]


def review_all(
    session: Session, records: Sequence[WorkRecord], seen: Resources | None = None, others: Iterable[WorkRecord] = ()
) -> list[Reviewed]:
    """Return the records without the guests that are gone, and with one home for each guest. Writes nothing."""
    known = [(debt.vmid, _recorded_identity(debt)) for record in records for debt in _guests_of(record)]
    if not known:
        return [Reviewed(record) for record in records]
    resources = seen or session.retry(lambda: read_resources(session))
    occupants = read_occupants(session, resources, known)
    guests = {guest.vmid: guest for guest in resources.guests}
    where = {guest.vmid: guest.node for guest in resources.guests}
    everything = [*records, *others]
    found = []
    for record in records:
        void = {debt: why for debt in _guests_of(record) if (why := why_void(debt, guests.get(debt.vmid), occupants))}
        notes = {debt.vmid: f"The {record.title} neither starts nor migrates {why}." for debt, why in void.items()}
        rest = pending_undo.without_guests(record, void)
        # A recovery only moves guests to its own node.
        if record.kind != recovery.KIND:
            rest = pending_undo.with_return_nodes(rest, everything, where)
        doubted = {
            debt
            for debt in void
            if debt.vmid in guests and occupants.sameness(debt.vmid, _recorded_identity(debt)) is Sameness.UNSURE
        }
        unsure = pending_undo.without_guests(record, set(_guests_of(record)) - doubted)
        found.append(Reviewed(rest, list(notes.values()), unsure))
    return found


def review(records: Records, record: WorkRecord) -> Reviewed:
    """Return one record without the guests that are gone or replaced; see :func:`review_all`."""
    others = records.session.retry(records.all) if any(debt.home for debt in record.away) else []
    return review_all(records.session, [record], others=others)[0]


def review_own_record(lease: Lease) -> list[str]:
    """Remove guests that are gone or replaced from this run's record, and return notes about them."""
    reviewed = review(lease.records, lease.record)
    warnings = note_unsure(lease.records, reviewed.unsure)
    if reviewed.record != lease.record:
        lease.save(away=reviewed.record.away, stopped=reviewed.record.stopped, ran=reviewed.record.ran)
    return [*reviewed.notes, *warnings]


def _guests_of(record: WorkRecord) -> tuple[RecordedGuest, ...]:
    return (*record.away, *record.stopped)


def _recorded_identity(debt: RecordedGuest) -> Identity:
    return parse_marks(debt.marks, seen=debt.since)


def why_void(debt: RecordedGuest, guest: Guest | None, occupants: Occupants) -> str:
    """Return why a debt no longer applies, as the end of a sentence; empty if it stands.

    A guest that is only missing may be hidden from us.
    """
    sameness = occupants.sameness(debt.vmid, _recorded_identity(debt))
    if sameness is Sameness.SAME:
        return ""
    if guest is None:
        return f"{debt.vmid}: that guest was deleted"
    if sameness is Sameness.ANOTHER:
        return f"{guest.label}: it is another guest than the one that had this ID on {debt.node}"
    return (
        f"{guest.label}: it may be another guest than the one on {debt.node}. If it is the same, start or migrate it"
        " yourself"
    )
