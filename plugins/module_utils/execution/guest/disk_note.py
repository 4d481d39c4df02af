# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notes in the cluster which guests a move of disks has shut down. Their tasks do not say who did that, and why."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...api import read
from ...api.errors import ApiError, MobilityError
from ...api.session import Session
from ...api.task_list import (
    STARTS,
    ListedTask,
    TaskList,
    guest_history,
)
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest, Resources
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER, RecordedGuest, WorkRecord
from ...work.record import Lease, Records

SHUTDOWNS = ("vzshutdown", "qmshutdown", "hashutdown", "hastop")
"""The types of the tasks of a shutdown. This collection never stops a guest the hard way."""
LATELY = 900
"""The most seconds between a shutdown and a disk move, or its note, for which the two count as belonging together."""
_SKEW_S = 60
"""Seconds by which clocks may differ: the note has the time of the API host, and a task that of its node."""


def note_shutdown(session: Session, guest: Guest) -> list[str]:
    """Record that a guest is about to be shut down for a move of its disks.

    Print and return a warning if ``status`` will not find the note everywhere.
    """
    warnings = []
    try:
        with _acquire_note(session, guest) as lease:
            debt = RecordedGuest(guest.vmid, guest.node)
            lease.release(step=f"{guest.vmid} is shut down while its disks move", stopped=(debt,))
            if lease.warnings and lease.records.place == "cluster":
                remedy = lease.records.remedy_to_record_in_cluster()
                warnings.append(
                    f"If {guest.label} stays off, status only names it on this machine. To change that, {remedy}."
                )
    except MobilityError as error:
        warnings.append(f"If {guest.label} stays off, status will not name it: {error.message}")
    if warnings and session.clock.announce is not None:
        session.clock.announce(warnings[0])
    return warnings


def remove_shutdown_note(session: Session, guest: Guest) -> None:
    """Remove the note that a guest is shut down for a move of its disks, ignoring errors.

    A note that stays does no harm: the task of the start outdates it.
    """
    with ignoring(MobilityError):
        _acquire_note(session, guest).close()


def remove_notes(session: Session, started: Iterable[Guest]) -> None:
    """Remove what interrupted moves of disks have noted about guests that other work has started."""
    with ignoring(MobilityError):
        subjects = {record.subject for record in NoteKind.DISK_MOVE.among(Records(session).all())}
        for guest in started:
            if NoteKind.DISK_MOVE.subject(guest.vmid) in subjects:
                remove_shutdown_note(session, guest)


def _acquire_note(session: Session, guest: Guest) -> Lease:
    return Records(session).acquire(REMINDER, NoteKind.DISK_MOVE.subject(guest.vmid), take_over=True, discard=True)


def has_shutdown_note(session: Session, guest: Guest) -> bool:
    """Whether a move of disks has noted a shutdown of the guest, where this run can see it."""
    return Records(session).find(REMINDER, NoteKind.DISK_MOVE.subject(guest.vmid)) is not None


def may_be_off_for_disk_move(session: Session, guest: Guest) -> bool:
    """Whether a move of disks may have shut the guest down. Its user may have done that, with the same token."""
    records = Records(session)
    note = records.find(REMINDER, NoteKind.DISK_MOVE.subject(guest.vmid))
    if note is None:
        # The note may be in a file of another controller.
        return bool(records.remedy_to_record_in_cluster())
    return any(_is_off_since(session, guest, noted.node, note.updated) for noted in note.stopped)


def stopped_for_disks(session: Session, records: Iterable[WorkRecord], seen: Resources) -> Iterator[Guest]:
    """Yield the guests that a move of disks has shut down, and that nobody has started since.

    What cannot be read is left out.
    """
    for note in NoteKind.DISK_MOVE.among(records):
        for noted in note.stopped:
            guest = seen.guest(noted.vmid)
            with ignoring(ApiError):
                if guest is not None and _is_off_since(session, guest, noted.node, note.updated):
                    yield guest


def _is_off_since(session: Session, guest: Guest, node: str, noted_at: int) -> bool:
    """Return whether a guest is off because of the noted shutdown, and was not started since."""
    if read.is_running(session, guest):
        return False
    history = guest_history(session, guest.vmid, guest.node)
    if guest.node != node:
        with ignoring(ApiError):
            history = TaskList(history + guest_history(session, guest.vmid, node))
    if history.of_type(*STARTS).since(noted_at).not_failed():
        return False
    if guest.node != node:
        # HA, drains and returns move stopped guests too. The node with the task of the shutdown may be off.
        return True
    shutdowns = history.of_type(*SHUTDOWNS).since(noted_at - _SKEW_S)
    return any(_has_turned_off(task) and task.start <= noted_at + LATELY for task in shutdowns)


def _has_turned_off(shutdown: ListedTask) -> bool:
    """Return whether a shutdown has not failed, or has died with its node, which leaves the guest off too."""
    return not shutdown.bad or shutdown.exitstatus == "unexpected status"
