# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remembers the guests for which the user's tasks after a drain are owed.

These guests have a record of their own, because the tasks run before the drain's record exists and after it is
removed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...api.session import Session
from ...common.codec import Malformed, deserialize, serialize
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER, WorkRecord
from ...planning.guest_actions import ACTIONS, Owed, owed_with, owed_without
from ...work.record import Records
from ...work.report import Report
from ..locate import find_node, read_resources
from ..owed_hooks import describe_skipped_hooks, due_guests
from .drain import DrainRun
from .record import KIND, DrainRecord
from .request import DrainRequest
from .restore import wait_for_returning


@dataclass(frozen=True, slots=True)
class _Note:
    owed: Owed = field(default_factory=dict)


class OwedHooks:
    """The guests of one node for which ``after_drain`` has yet to run.

    :param check: whether this is check mode, in which nothing is saved.
    """

    def __init__(self, session: Session, request: DrainRequest, *, check: bool = False) -> None:
        folder = request.journal.parent if request.journal is not None else None
        self.records = Records(session, place=request.record, folder=folder)
        self.session, self.node, self.check = session, request.node, check
        self.subject = NoteKind.HOOKS.subject(self.node.lower())
        self.all = self.session.retry(self.records.all)
        self.owed = _owed_in_record(self._find(REMINDER, self.subject))

    def add(self, rows: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
        """Record that ``after_drain`` is owed for these guests, before anything is done for them."""
        planned = {row["vmid"]: (row["action"], "") for row in rows}
        find_node(read_resources(self.session), self.node)
        return {"changed": self._write(owed_with(self.owed, planned))}

    def due(self) -> dict[str, Any]:
        """Return a result with the guests for which ``after_drain`` can run now.

        The guests of a run that is still at work are left to that run.
        """
        work = self._find(KIND, self.node)
        if not self.owed or (work is not None and self.records.is_running(work)):
            return {"changed": False, "guests": []}
        return {"changed": False, "guests": due_guests(self.session, self._guests(), self.owed, work)}

    def settle(self, vmids: Collection[int], *, abandon: bool) -> dict[str, Any]:
        """Record that the tasks have run for these guests, and name the others.

        :param abandon: whether to forget the other guests too.
        """
        rest = owed_without(self.owed, vmids)
        changed = self._write({} if abandon else rest)
        if not rest:
            return {"changed": changed, "owed": ""}
        text = describe_skipped_hooks(self.node, rest, self._guests())
        return {"changed": changed, "owed": text, "warnings": [text if abandon else f"{text} {_remedy(self.node)}"]}

    def _find(self, kind: str, subject: str) -> WorkRecord | None:
        return next((item for item in self.all if (item.kind, item.subject.lower()) == (kind, subject.lower())), None)

    def _guests(self) -> tuple[Guest, ...]:
        return self.session.retry(lambda: read_resources(self.session)).guests

    def _write(self, owed: Owed) -> bool:
        """Save the owed guests unless in check mode, and return whether they have changed."""
        changed = owed != self.owed
        if changed and not self.check:
            with self.records.acquire(REMINDER, self.subject, take_over=True, discard=True) as lease:
                lease.save(step="after_drain has yet to run", data=serialize(_Note(owed)) if owed else {})
        return changed


def wait_for_moves(session: Session, request: DrainRequest, report: Report, *, returning: bool) -> dict[str, Any]:
    """Wait for moves in progress to end, as a drain does first, and return an unchanged result.

    Check mode cannot plan for a guest that is locked.
    """
    with DrainRecord(session, request) as work:
        work.require_node_not_held()
        if not returning:
            if work.record.data:
                # From here on, the earlier run starts nothing more.
                work.require_lease()
            DrainRun(work, request, work.path, report=report).wait_for_moves_in_progress()
        elif not work.record.cordoned and not work.record.settled:
            wait_for_returning(work, request, report)
    return {"changed": False}


def owed_lines(records: Iterable[WorkRecord], guests: Collection[Guest]) -> Iterator[str]:
    """Yield a line of ``status`` for each node for which ``after_drain`` has yet to run."""
    for record in NoteKind.HOOKS.among(records):
        if owed := _owed_in_record(record):
            node = NoteKind.HOOKS.about(record)
            yield f"{describe_skipped_hooks(node, owed, guests)} {_remedy(node)}"


def _remedy(node: str) -> str:
    return (
        f"Set after_drain in the next evacuate_node for {node}, which runs them for the guests that run by then. To"
        " forget them, use state=abandoned."
    )


def _owed_in_record(record: WorkRecord | None) -> Owed:
    """Return the guests for which a record says that ``after_drain`` is owed.

    Entries that were edited are ignored.
    """
    with ignoring(Malformed):
        owed = deserialize(_Note, record.data if record is not None else {}).owed
        return {action: vmids for action, vmids in owed.items() if action in ACTIONS and vmids}
    return {}
