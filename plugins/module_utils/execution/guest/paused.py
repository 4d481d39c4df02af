# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resumes the VMs that a failed move has left paused. Only a note from before the move says that a VM is to run."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from typing import Any

from ...api import read
from ...api.errors import ApiError, MobilityError, TaskFailed
from ...api.session import Session
from ...checks.condition import left_paused_finding, maybe_left_paused_finding
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.records.notes import NoteKind, note_kind
from ...model.records.record import REMINDER
from ...work.engine import wait
from ...work.record import Lease, Records
from ..locate import read_resources
from ..rights import read_rights
from .halted import halted_by
from .left_down import paused_by_moves, paused_for_unknown_reasons

RESUME_S = 30.0
NOTE_S = 86400
"""Seconds for which the note of a move counts, if the move has no record of work."""


@dataclass(slots=True)
class Repairs:
    """What was done for guests that earlier moves have left down."""

    changed: bool = False
    warnings: list[str] = field(default_factory=list)

    def added_to(self, result: dict[str, Any]) -> dict[str, Any]:
        """Return a module's result with ``changed`` and the warnings of the repairs merged in."""
        return result | {
            "changed": result["changed"] or self.changed,
            "warnings": [*result.get("warnings", ()), *self.warnings],
        }


def note_running_guests(session: Session, guests: Iterable[Guest]) -> Lease | None:
    """Note the guests that run, before moves that have no record of work. The caller closes the note after success.

    It is a file, because a single move is not worth two writes to the cluster's file of users and permissions.
    """
    vmids = tuple(sorted(guest.vmid for guest in guests if guest.status == "running"))
    if not vmids:
        return None
    with ignoring(MobilityError):
        records = Records(session, place="file")
        lease = records.acquire(REMINDER, NoteKind.LIVE_MOVE.subject(vmids[0]), take_over=True, discard=True)
        lease.save(ran=vmids)
        return lease
    # Without the note, the next run names such a guest instead of resuming or starting it.
    return None


def resume_left_paused(records: Records, guests: Iterable[Guest], *, check: bool = False) -> Repairs:
    """Resume the paused VMs that were noted as running before a move, and warn of others.

    It sends no request unless one is paused.

    :raises TaskFailed: a VM could not be resumed.
    """
    session, repairs = records.session, Repairs()
    paused = [guest for guest in guests if guest.status == "paused" and not guest.lock]
    if not paused:
        return repairs
    noted, seen = noted_as_running(records), read_resources(session)
    online = [node.name for node in seen.nodes if node.online]
    for guest in paused:
        found, by_a_move = left_paused_finding(guest), paused_by_moves(session, seen, [guest])
        is_owed = guest.vmid in noted and _nobody_has_paused(session, guest, online)
        if is_owed and not by_a_move and paused_for_unknown_reasons(seen, [guest]):
            # The task of a person who has paused it may be on the node that is off.
            repairs.warnings.append(f"{maybe_left_paused_finding(guest).with_remedy}.")
        elif is_owed:
            repairs.warnings.append(f"{found.message}, and would be resumed." if check else resume_vm(session, guest))
            repairs.changed = True
        elif by_a_move:
            repairs.warnings.append(f"{found.with_remedy}.")
    return repairs


def noted_as_running(records: Records) -> set[int]:
    """Return the VMIDs that records and recent notes list as having run."""
    found: set[int] = set()
    for record in records.all():
        if record.kind == REMINDER and records.now() - record.updated > NOTE_S:
            continue
        found.update(record.ran)
        if note_kind(record) is NoteKind.GUESTS_DOWN:
            found.update(guest.vmid for guest in record.stopped)
    return found


def _nobody_has_paused(session: Session, guest: Guest, nodes: Collection[str]) -> bool:
    """Return whether the VM is paused, and no task of a user explains that.

    False if that is unknown. Without Sys.Audit, a node lists only the user's own tasks.
    """
    with ignoring(ApiError):
        if not read_rights(session).may(f"/nodes/{guest.node}", "Sys.Audit"):
            return False
        return not halted_by(session, guest, nodes) and read.refreshed_guest(session, guest).status == "paused"
    return False


def resume_vm(session: Session, guest: Guest) -> str:
    """Resume a paused VM, wait until it runs, and return a sentence for the result.

    :raises TaskFailed: the VM could not be resumed, or does not run in time.
    """

    def runs() -> bool:
        return read.refreshed_guest(session, guest).status == "running"

    found = left_paused_finding(guest)
    try:
        session.post(f"{guest.path}/status/resume")
        if wait(runs, session.clock, session.clock.monotonic() + RESUME_S, 1.0, f"{guest.label} to resume"):
            return f"{found.message}, and was resumed."
        why = f"it does not run after {RESUME_S:.0f} s"
    except MobilityError as error:
        why = error.message.rstrip(".")
    raise TaskFailed(
        f"{found.message}, and could not be resumed ({why}); {found.remedy}.",
        guest=guest.vmid,
        findings=[found.as_dict()],
    )
