# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The state of a drain, which follows from its journal alone. New events and those of the file are applied alike."""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...api.errors import Invalid
from ...common.codec import deserialize
from ...planning.placement.plan import How, Move, Plan, Stay, Step, parse_plan
from ...planning.placement.progress import AS_PARTNER, DONE, FAILED, MAINTENANCE, WAITING, DrainMove
from .journal import ADVICE, VERSION, Journal

_START = {How.AS_PARTNER: AS_PARTNER, How.MAINTENANCE: MAINTENANCE, How.FAILBACK: MAINTENANCE}


@dataclass(slots=True)
class RunState:
    """The plan of a run and the stage of each of its moves, as its journal gives them.

    :ivar nodes: the nodes that the run empties; none when guests are brought home.
    :ivar id: the ID that links the journal to the record of work; empty in journals of releases without a record.
    :ivar stopped: the row of each guest that was shut down, by VMID.
    :ivar not_stopped: why each guest could not be shut down, by VMID; only for this run.
    :ivar judged: whether a new round of planning has confirmed that the guests to be shut down still cannot move.
    :ivar earlier: the guests that were moved by earlier runs that did not empty the node, in the form of :attr:`away`.
    :ivar own_tasks: the UPIDs of the run's moves, oldest first.
    """

    journal: Journal
    plan: Plan | None = None
    step: int = 1
    nodes: tuple[str, ...] = ()
    id: str = ""
    options: dict[str, Any] = field(default_factory=dict)
    entries: dict[int, DrainMove] = field(default_factory=dict)
    stays: list[Stay] = field(default_factory=list)
    stopped: dict[int, dict[str, Any]] = field(default_factory=dict)
    earlier: dict[int, tuple[str, str]] = field(default_factory=dict)
    not_stopped: dict[int, str] = field(default_factory=dict)
    rounds: int = 1
    judged: bool = False
    own_tasks: dict[str, None] = field(default_factory=dict)

    @classmethod
    def read(cls, journal: Journal) -> RunState:
        """Rebuild the state by replaying the events of a journal.

        :raises Invalid: the journal cannot be understood.
        """
        state = cls(journal)
        try:
            for row in journal.events:
                state._apply(row)
        except (Invalid, AttributeError, KeyError, TypeError, ValueError) as problem:
            raise Invalid(f"The journal {journal.path} is not valid ({problem}). {ADVICE}") from None
        return state

    def begin(self, plan: Plan, step: int, nodes: Iterable[str], options: Mapping[str, Any]) -> None:
        """Write the first event, with the plan, the step, the nodes and the options."""
        about = {"id": uuid.uuid4().hex[:16], "step": step, "node": ", ".join(nodes), "options": dict(options)}
        self.note("begin", version=VERSION, plan=plan.as_dict(), **about)

    @property
    def node(self) -> str:
        """The nodes that are emptied, as text."""
        return ", ".join(self.nodes)

    def note(self, event: str, **values: Any) -> None:
        """Write an event to the journal, then apply it to this state."""
        self.journal.note(event, **values)
        self._apply(self.journal.events[-1])

    def change(self, entry: DrainMove, **now: Any) -> None:
        """Write new values of a move's fields to the journal, and set them."""
        self.note("change", move=entry.move.id, now=now)

    @property
    def waiting(self) -> list[DrainMove]:
        """Moves that may begin, in the order of the plan."""
        return [entry for entry in self.entries.values() if entry.stage == WAITING]

    @property
    def open(self) -> bool:
        """Whether any move has not ended yet."""
        return any(entry.open for entry in self.entries.values())

    @property
    def current_step(self) -> Step | None:
        steps = self.plan.steps if self.plan is not None else ()
        return next((step for step in steps if step.number == self.step), None)

    @property
    def off(self) -> list[dict[str, Any]]:
        """Guests that were shut down and have to be started again."""
        return [row for row in self.stopped.values() if row["state"] in ("stopped", "stopping")]

    @property
    def away(self) -> dict[int, tuple[str, str]]:
        """Guests that were moved, each with its node before and after.

        A move that failed may have brought the guest away too: when a node dies in its last moments, for example.
        """
        over = [entry for entry in self.entries.values() if entry.stage in (DONE, FAILED)]
        return self.earlier | {entry.move.guest: (entry.move.source, entry.target) for entry in over}

    @property
    def arrived(self) -> list[DrainMove]:
        """The last move of each guest, if that has brought it to another node."""
        last = {entry.move.guest: entry for entry in self.entries.values()}
        return [entry for entry in last.values() if entry.arrived]

    @property
    def failed_guests(self) -> set[int]:
        return {entry.move.guest for entry in self.entries.values() if entry.stage == FAILED}

    def of_guest(self, vmid: int) -> DrainMove | None:
        """Return the latest move of a guest, or None."""
        return next((entry for entry in reversed(self.entries.values()) if entry.move.guest == vmid), None)

    # ------------------------------------------------------------ events

    def _apply(self, row: Mapping[str, Any]) -> None:
        """Update the state from one event of the journal."""
        match row["event"]:
            case "begin":
                self._apply_begin(row)
            case "add":
                self._apply_add(row)
            case "resume":
                self.judged = False
            case "change":
                self._apply_change(row)
            case "stopping" | "stopped":
                self.stopped[int(row["row"]["vmid"])] = dict(row["row"])
            case "started":
                self.stopped[int(row["vmid"])] = {**self.stopped[int(row["vmid"])], "state": "started"}
            case "away":
                self.earlier = {int(vmid): (home, now) for vmid, (home, now) in row["guests"].items()}
            case "recorded":
                self.id = str(row["id"])

    def _apply_begin(self, row: Mapping[str, Any]) -> None:
        self.plan = parse_plan(row["plan"])
        self.step = int(row["step"])
        self.id = str(row.get("id", ""))
        self.options = dict(row["options"])
        self.nodes = tuple(str(row["node"]).replace(",", " ").split())
        if (step := self.current_step) is not None:
            self._add_entries(self.plan.moves_of(step))
        self.stays = self.plan.stays_of(self.step)

    def _apply_add(self, row: Mapping[str, Any]) -> None:
        """Add the moves and stays of a further round of planning."""
        self.rounds += 1
        moves = [deserialize(Move, value) for value in row["moves"]]
        stays = [deserialize(Stay, value) for value in row["stays"]]
        judged = {move.guest for move in moves} | {stay.guest for stay in stays}
        self.stays = [stay for stay in self.stays if stay.guest not in judged] + stays
        self.judged = not moves
        self._add_entries(moves)

    def _add_entries(self, moves: Iterable[Move]) -> None:
        for move in moves:
            self.entries[move.id] = DrainMove(move, _START.get(move.how, WAITING))

    def _apply_change(self, row: Mapping[str, Any]) -> None:
        """Set the changed fields of a move, and remember its tasks as this run's own."""
        entry = self.entries[row["move"]]
        for name, value in row["now"].items():
            setattr(entry, name, value)
        for known in (entry.handle or {}, entry.row):
            for name in ("task", "request_task"):
                if known.get(name):
                    self.own_tasks.setdefault(str(known[name]))
