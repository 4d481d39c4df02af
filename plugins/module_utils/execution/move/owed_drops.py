# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notes that a node has to drop its page cache once a replicated container has left it.

The note is written before the request, because the run may end first: with ``wait: false``, or when it is killed.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from ...api.errors import MobilityError
from ...api.session import Session
from ...checks.finding import Finding
from ...checks.stale_pages import owed_drop_finding
from ...common.ignoring import ignoring
from ...model.cluster.resources import Resources
from ...model.ha.manager import MOVING
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER, RecordFlag, WorkRecord
from ...work.record import Lease, Records
from ..locate import read_resources
from ..node.cordon import FRESH_S
from ..zfs.page_cache import drop_pages

_REQUEST_S = 300
"""Seconds after which a container that has not begun to migrate is taken to stay."""


class OwedDrop(NamedTuple):
    """A container, and the node that it leaves."""

    vmid: int
    node: str

    @property
    def subject(self) -> str:
        return NoteKind.STALE_PAGES.subject(f"{self.vmid}-{self.node}")


def note_drop(session: Session, drop: OwedDrop) -> None:
    """Write the note. If that fails, a run that follows the migration to its end still makes the drop."""
    with ignoring(MobilityError), _acquire(Records(session), drop) as lease:
        step = f"{drop.node} has to drop its page cache when {drop.vmid} has left"
        lease.release(step=step, flags=(RecordFlag("page-cache", drop.node),))


def make_drop(session: Session, drop: OwedDrop) -> bool:
    """Have the node drop its pages, and remove the note. Return whether the node has dropped them."""
    is_dropped = False
    with ignoring(MobilityError):
        is_dropped = drop_pages(session, drop.node)
        records = Records(session)
        if is_dropped and records.find(REMINDER, drop.subject):
            _acquire(records, drop).close()
    return is_dropped


def make_owed_drops(session: Session) -> list[str]:
    """Make the noted drops whose containers have left, and remove the notes that are void. Return warnings.

    One request if there is no note.
    """
    records, failed = Records(session), []
    with ignoring(MobilityError):
        for note, drop in _noted(records.all(FRESH_S)):
            seen = read_resources(session)
            if _is_void(records, note, drop, seen):
                _acquire(records, drop).close()
            elif (found := _finding_if_due(drop, seen)) and not make_drop(session, drop):
                failed.append(f"{found.with_remedy}.")
    return failed


def owed_drop_findings(records: Records, stored: Iterable[WorkRecord], seen: Resources) -> Iterator[Finding]:
    """Yield a finding for each noted drop that is due."""
    for note, drop in _noted(stored):
        if (found := _finding_if_due(drop, seen)) and not _is_void(records, note, drop, seen):
            yield found


def _noted(stored: Iterable[WorkRecord]) -> Iterator[tuple[WorkRecord, OwedDrop]]:
    for note in NoteKind.STALE_PAGES.among(stored):
        vmid, _hyphen, node = NoteKind.STALE_PAGES.about(note).partition("-")
        if vmid.isdecimal():
            yield note, OwedDrop(int(vmid), node)


def _finding_if_due(drop: OwedDrop, seen: Resources) -> Finding | None:
    guest, node = seen.guest(drop.vmid), seen.node(drop.node)
    if guest is None or node is None or not node.online or guest.node == drop.node:
        return None
    return owed_drop_finding(guest, drop.node)


def _is_void(records: Records, note: WorkRecord, drop: OwedDrop, seen: Resources) -> bool:
    """Return whether the node is gone or has booted since, or the container has stayed."""
    guest, node = seen.guest(drop.vmid), seen.node(drop.node)
    if node is None:
        return True
    age_s = records.now() - note.updated
    # A guest that is not listed may only be hidden from this user.
    if guest is not None and guest.node == drop.node:
        return age_s > _REQUEST_S and guest.lock != "migrate" and guest.hastate not in MOVING
    with ignoring(MobilityError):
        return node.online and int(records.session.get(f"/nodes/{drop.node}/status")["uptime"]) < age_s
    return False


def _acquire(records: Records, drop: OwedDrop) -> Lease:
    return records.acquire(REMINDER, drop.subject, take_over=True, discard=True)
