# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts the guests that earlier runs have left off, and that only a note remembers."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from typing import Any

from ...api.errors import MobilityError, PermissionDenied, TaskFailed
from ...api.session import Session
from ...api.task_list import DISK_MOVES, MIGRATIONS, guest_history
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.records.record import merge_recorded_guests
from ...work.owner import NotOwner
from ...work.record import Lease, Records
from ...work.steps import ClusterSteps
from ..guest.debts import make_debt
from ..guest.paused import noted_as_running
from ..locate import read_resources
from .debts import debt_in, debts_of_failed_migrations, left_off, read_verdict
from .owed import OwedStarts, noted_guests, remove_notes
from .reading import Power
from .recorded import require_started, start_all, wait_until_listed_as_running
from .start import SHUTDOWN_S, await_power
from .verdict import Owed

Result = dict[str, Any]

_QUIET_S = 20
"""Seconds after a guest's last task in which the run that has shut it down may still be at work."""


@dataclass(slots=True)
class NotedStarts:
    """What became of the noted guests that were off.

    :ivar failure: the sentences about those that are still off; empty if none is.
    """

    started: list[Guest] = field(default_factory=list)
    failure: str = ""

    @property
    def warnings(self) -> list[str]:
        return [f"{guest.label} was shut down by an earlier run, and runs again." for guest in self.started]


def find_left_off(
    records: Records, is_concerned: Callable[[Guest], bool], *, check: bool = False, fresh: float = 0.0
) -> list[Guest]:
    """Return the concerned guests whose start a note owes, and remove the notes that are void.

    One request if there is no note.
    """
    session = records.session
    debts = list(noted_guests(records.all(fresh)))
    if not debts:
        return []
    seen = read_resources(session)
    found, void = {}, set()
    for note, entry in debts:
        guest = seen.guest(entry.vmid)
        if guest is None or not is_concerned(guest):
            continue
        owed = read_verdict(records, guest, debt_in(note, entry))
        if owed is Owed.START:
            found[guest.vmid] = guest
        elif owed is Owed.NOTHING:
            void.add(guest.vmid)
    if not check:
        remove_notes(records, void - found.keys())
    return list(found.values())


def record_left_off(lease: Lease, guests: Collection[Guest]) -> None:
    """Take noted guests into the record of work, which then owes their start."""
    guests = [guest for guest in guests if not is_being_worked_on(lease.records, guest)]
    debts = (make_debt(guest.vmid, guest.node, None) for guest in guests)
    lease.save(stopped=merge_recorded_guests(lease.record.stopped, debts))
    remove_notes(lease.records, (guest.vmid for guest in guests))


def start_noted(records: Records, guests: Collection[Guest]) -> NotedStarts:
    """Start the guests of :func:`find_left_off`, except those that are being moved."""
    session = records.session
    busy = [guest for guest in guests if is_being_worked_on(records, guest)]
    due = [guest for guest in guests if guest not in busy]
    sentences = [f"{guest.label} is off until its migration has ended and this is run again." for guest in busy]
    failed: dict[int, str] = {}
    try:
        failed = start_all(OwedStarts(records), due).failed if due else {}
    except PermissionDenied as error:
        failed = {guest.vmid: error.message for guest in due}
    try:
        require_started(session, due, failed)
    except TaskFailed as error:
        sentences.append(error.message)
    started = [guest for guest in due if guest.vmid not in failed]
    wait_until_listed_as_running(session, {guest.vmid for guest in started})
    return NotedStarts(started, " ".join(sentences))


def is_being_worked_on(records: Records, guest: Guest) -> bool:
    """Return whether a guest or its disks are being moved. A run that does so needs a moment between its steps."""
    session = records.session
    history = guest_history(session, guest.vmid, guest.node)
    quiet_s = records.now() - max((task.end for task in history), default=0)
    if quiet_s < _QUIET_S and not history.of_type(*MIGRATIONS, *DISK_MOVES).running():
        session.clock.sleep(_QUIET_S - max(0, quiet_s))
        history = guest_history(session, guest.vmid, guest.node)
    return bool(history.of_type(*MIGRATIONS, *DISK_MOVES).running())


def await_noted_shutdowns(session: Session, typed: Collection[str]) -> None:
    """Wait until the shutdowns of an interrupted run are over. The checks would take them for somebody's wish.

    :param typed: the guests as the user typed them: VMIDs or names.
    """
    cluster = ClusterSteps(session)
    for guest in find_left_off(Records(session), lambda guest: str(guest.vmid) in typed or guest.name in typed):
        cluster.run(await_power(cluster, guest, _is_at_rest, SHUTDOWN_S), f"{guest.label} to shut down")


def _is_at_rest(power: Power) -> bool:
    return not power.is_going_down and power.guest.hastate != "request_stop"


def start_noted_after_failure(session: Session, error: MobilityError) -> None:
    """Start the guest of a failed migration if an earlier run has left it off, and add that to the error."""
    is_known = error.setback.status in ("stopped", "running")
    if isinstance(error, NotOwner) or not is_known or error.setback.left_off:
        return
    with ignoring(MobilityError):
        starts = _start_those(session, {error.details["guest"]})
        error.message = " ".join([error.message, *starts.warnings, starts.failure]).strip()
        if starts.started:
            error.details["status"] = "running"


def with_noted_starts(session: Session, result: Result) -> Result:
    """Start those of the migrated guests that an earlier run has left off, and return the result with that."""
    rows = [row for row in result.get("guests", [result]) if row.get("status") not in ("running", "paused")]
    off = {row["guest"]["vmid"]: row for row in rows if "guest" in row and not row.get("failure", {}).get("left_off")}
    if not off or "follow" in result:
        return result
    starts = _start_those(session, off.keys())
    for guest in starts.started:
        off[guest.vmid] |= {"changed": True, "status": "running"}
    result |= {"changed": result["changed"] or bool(starts.started)}
    result["warnings"] = [*result["warnings"], *starts.warnings]
    if starts.failure:
        failure = TaskFailed(f"{result.get('msg', '')} {starts.failure}".strip())
        result |= {"failed": True, "msg": failure.message, "failure": result.get("failure") or failure.failure()}
    return result


def _start_those(session: Session, vmids: Collection[int]) -> NotedStarts:
    """Start those of the guests that are noted, and the containers that ran before a migration has left them off."""
    records = Records(session)
    guests = find_left_off(records, lambda guest: guest.vmid in vmids)
    if ran := noted_as_running(records).intersection(vmids) - {guest.vmid for guest in guests}:
        seen = read_resources(session)
        guests += left_off(records, debts_of_failed_migrations(session, seen, filter(None, map(seen.guest, ran))))
    return start_noted(records, guests)
