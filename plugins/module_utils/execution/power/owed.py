# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the duty to start a guest is kept: in the record of the work, or else in a note of its own.

It is written before the request to shut down. :mod:`verdict` says when it no longer counts.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from ...api.errors import MobilityError
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.records.notes import NoteKind, note_kind
from ...model.records.record import REMINDER, RecordedGuest, WorkRecord, merge_recorded_guests
from ...work.owner import NotOwner
from ...work.record import Lease, Records


@dataclass(frozen=True, slots=True)
class OwedStarts:
    """The starts that one run owes.

    :ivar lease: the lease of the run's record of work, if it has one.
    """

    records: Records
    lease: Lease | None = None

    def add(self, guest: Guest) -> list[str]:
        """Make sure that a later run starts a guest, before it is asked to shut down. Return warnings."""
        if self.lease is not None:
            self.lease.check()
        return [] if self._is_recorded(guest) else self._note(guest, 0)

    def keep(self, guest: Guest, shutdown_at: int = 0) -> list[str]:
        """Leave the start of a guest to a later run, because it cannot start or may still go off. Return warnings.

        :param shutdown_at: the Unix time of the request, if the guest still runs.
        """
        if self.lease is not None and not shutdown_at:
            debt = RecordedGuest(guest.vmid, guest.node)
            self.lease.save(stopped=merge_recorded_guests(self.lease.record.stopped, [debt]))
            return []
        return [] if has_note(self.records.all(), guest) and not shutdown_at else self._note(guest, shutdown_at)

    def settle(self, guest: Guest) -> None:
        """Forget a guest that runs again, or that HA has been told to start."""
        if not self._is_recorded(guest):
            remove_notes(self.records, [guest.vmid])

    def check(self) -> None:
        """Verify that the run still owns its record, before a write."""
        if self.lease is not None:
            self.lease.check()

    def discs_due(self, guest: Guest) -> Mapping[str, str]:
        """Return by drive the ISOs that were ejected from a guest, if it is at home."""
        record = self.lease.record if self.lease is not None else WorkRecord("")
        if record.homes.get(guest.vmid) != guest.node:
            return {}
        return next((changes.discs for changes in record.owed_changes if changes.vmid == guest.vmid), {})

    def _is_recorded(self, guest: Guest) -> bool:
        """Whether the record lists the guest as having run before its migration. That saves a write for each."""
        return self.lease is not None and guest.vmid in self.lease.record.ran and guest.vmid in self.lease.record.homes

    def _note(self, guest: Guest, shutdown_at: int) -> list[str]:
        try:
            with _acquire(self.records, NoteKind.RESTART.subject(guest.vmid)) as lease:
                debt = RecordedGuest(guest.vmid, guest.node, since=shutdown_at)
                lease.release(step=f"{guest.vmid} was asked to shut down, and has to be started", stopped=(debt,))
                if not lease.warnings or self.records.place != "cluster" or self.lease is not None:
                    return []
                remedy = self.records.remedy_to_record_in_cluster()
                return [f"If {guest.label} stays off, status only names it on this machine. To change that, {remedy}."]
        except NotOwner:
            raise
        except MobilityError as error:
            return [f"If {guest.label} stays off, status will not name it: {error.message}"]


def _acquire(records: Records, subject: str) -> Lease:
    return records.acquire(REMINDER, subject, take_over=True, discard=True)


def noted_guests(records: Iterable[WorkRecord]) -> Iterator[tuple[WorkRecord, RecordedGuest]]:
    """Yield each note about a start, with its guest."""
    for record in records:
        if note_kind(record) in (NoteKind.RESTART, NoteKind.DISK_MOVE):
            yield from ((record, debt) for debt in record.stopped)


def has_note(records: Iterable[WorkRecord], guest: Guest) -> bool:
    return any(debt.vmid == guest.vmid for _note, debt in noted_guests(records))


def remove_notes(records: Records, vmids: Iterable[int]) -> None:
    """Remove the notes about these guests. One that stays does no harm: the task of the start outdates it."""
    subjects = {kind.subject(vmid) for vmid in vmids for kind in (NoteKind.RESTART, NoteKind.DISK_MOVE)}
    with ignoring(MobilityError):
        for record in records.all() if subjects else ():
            if record.kind == REMINDER and record.subject in subjects:
                _acquire(records, record.subject).close()
