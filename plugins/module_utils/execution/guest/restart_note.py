# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notes the VMs that ``migrate`` shuts down, so that each is started again, by this run or by the next one."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from typing import Any

from ...api.errors import ApiError, MobilityError
from ...api.session import Session
from ...api.task_list import MIGRATIONS, STARTS, guest_history
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest, Resources
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER, RecordedGuest, WorkRecord
from ...work.owner import NotOwner
from ...work.record import Lease, Records
from ..locate import find_guest, read_resources
from .stopped import start_all

Result = dict[str, Any]


def owing_starts(
    session: Session, typed: Collection[str], targets: Collection[str], move: Callable[[], Result]
) -> Result:
    """Note the VMs that run, make their moves, and start those that this run or an interrupted one has left off.

    HA starts its own VMs.

    :param typed: the guests as the user typed them: VMIDs or names.
    """
    records, seen = Records(session), read_resources(session)
    vms = []
    for name in typed:
        # The move says what is wrong with a name.
        with ignoring(MobilityError):
            vms.append(find_guest(seen, name))
    vms = [guest for guest in vms if guest.type == "qemu" and not guest.managed]
    left_off = {guest.vmid for guest in stopped_for_restarts(session, records.all(), seen)}
    for guest in vms:
        if guest.running and guest.node not in targets and guest.vmid not in left_off:
            with _acquire_note(records, guest.vmid) as lease:
                debt = RecordedGuest(guest.vmid, guest.node)
                lease.release(step=f"{guest.vmid} is shut down for its move", stopped=(debt,))
    try:
        result = move()
    except NotOwner:
        raise
    except MobilityError as error:
        with ignoring(MobilityError):
            started, warnings = _start_noted(records, vms)
            error.message = " ".join([error.message, *warnings])
            if error.details.get("guest") in started:
                error.details["status"] = "running"
        raise
    started, warnings = _start_noted(records, vms)
    for row in result.get("guests", [result]):
        if row.get("guest", {}).get("vmid") in started:
            row |= {"changed": True, "status": "running"}
    return result | {"changed": result["changed"] or bool(started), "warnings": [*result["warnings"], *warnings]}


def _start_noted(records: Records, vms: Iterable[Guest]) -> tuple[set[int], list[str]]:
    """Start the noted VMs that are off and not moving. Return those that run now, and a sentence for each."""
    session, wanted = records.session, {guest.vmid for guest in vms}
    notes = [note for note in NoteKind.RESTART.among(records.all()) if note.stopped and note.stopped[0].vmid in wanted]
    off = list(stopped_for_restarts(session, notes, read_resources(session))) if notes else []
    moving = [guest for guest in off if guest_history(session, guest.vmid, guest.node).of_type(*MIGRATIONS).running()]
    due = [guest for guest in off if guest not in moving]
    failed = start_all(session, due, None)
    warnings = [f"{guest.label} is off until its move has ended and this is run again." for guest in moving]
    for guest in due:
        outcome = f"did not start: {failed[guest.vmid]}" if guest.vmid in failed else "runs again."
        warnings.append(f"{guest.label} was shut down for its move, and {outcome}")
    owed = failed.keys() | {guest.vmid for guest in moving}
    for note in notes:
        if note.stopped[0].vmid not in owed:
            _acquire_note(records, note.stopped[0].vmid).close()
    return {guest.vmid for guest in due} - failed.keys(), warnings


def stopped_for_restarts(session: Session, records: Iterable[WorkRecord], seen: Resources) -> Iterator[Guest]:
    """Yield the VMs that were shut down for a move, and that nobody has started since."""
    for note in NoteKind.RESTART.among(records):
        for noted in note.stopped:
            guest = seen.guest(noted.vmid)
            with ignoring(ApiError):
                if guest is not None and _is_off_since(session, guest, noted.node, note.updated):
                    yield guest


def _is_off_since(session: Session, guest: Guest, node: str, noted_at: int) -> bool:
    """Return whether a VM was shut down after the note, or is being shut down, and was not started again."""
    history = guest_history(session, guest.vmid, *sorted({node, guest.node})).since(noted_at - 1).not_failed()
    shutdowns = history.of_type("qmshutdown")
    if not shutdowns or history.of_type("qmcreate", "qmrestore"):
        return False
    return not history.of_type(*STARTS).since(min(task.start for task in shutdowns))


def _acquire_note(records: Records, vmid: int) -> Lease:
    return records.acquire(REMINDER, NoteKind.RESTART.subject(vmid), take_over=True, discard=True)
