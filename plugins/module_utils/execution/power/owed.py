# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the duty to start a guest is kept: in the record of the work, or else in a note of its own.

It is written before the request to shut down. The tasks of the guest say when a note no longer counts.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from ...api.errors import ApiError, MobilityError
from ...api.session import Session
from ...api.task_list import RESTORES, STARTS, STOPS, TaskList, guest_history
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest, Resources
from ...model.records.notes import NoteKind, note_kind
from ...model.records.record import REMINDER, RecordedGuest, WorkRecord, merge_recorded_guests
from ...work.owner import NotOwner
from ...work.record import Lease, Records
from .reading import HA_STOP, read_power

NOTE_S = 86400
"""Seconds after a note in which a shutdown is ours, or finishes ours. A later one is somebody's own wish."""
_REQUEST_S = 900
"""The most seconds from a note to its request."""
_SKEW_S = 60
"""Seconds by which clocks may differ: the note has the time of the API host, and a task that of its node."""


class Owed(enum.Enum):
    """What a note means now."""

    START = "start"
    """The guest is off, or is going down."""
    MAYBE = "maybe"
    """The guest runs, but may still go off."""
    NOTHING = "nothing"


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


def guests_left_off(session: Session, records: Iterable[WorkRecord], seen: Resources) -> Iterator[Guest]:
    """Yield the noted guests that are off or going down, and that nobody has started since."""
    for _note, debt in noted_guests(records):
        guest = seen.guest(debt.vmid)
        with ignoring(ApiError):
            if guest is not None and judge_note(session, guest, debt) is Owed.START:
                yield guest


def judge_note(session: Session, guest: Guest, debt: RecordedGuest) -> Owed:
    """Return what a note means, by the tasks of its guest since then.

    :raises ApiError: the guest cannot be read.
    """
    power = read_power(session, guest)
    history = power.history
    has_moved = power.guest.node != debt.node
    if has_moved:
        # The node with the task of the shutdown may be off.
        with ignoring(ApiError):
            history = TaskList(history + guest_history(session, guest.vmid, debt.node))
    if history.of_type(*STARTS, *RESTORES, "qmcreate", "vzcreate").after(debt.since).succeeded():
        return Owed.NOTHING
    shutdowns = history.of_type(*STOPS, HA_STOP, "vzmigrate").since(debt.since - _SKEW_S)
    if power.guest.running and not power.is_going_down:
        is_young = Records(session).now() - debt.since < (NOTE_S if power.unfinished_shutdown_at else _REQUEST_S)
        return Owed.MAYBE if is_young else Owed.NOTHING
    was_requested = has_moved or any(task.start <= debt.since + _REQUEST_S for task in shutdowns)
    is_wanted_off = bool(shutdowns.of_type(*STOPS).since(debt.since + NOTE_S))
    return Owed.START if was_requested and not is_wanted_off else Owed.NOTHING
