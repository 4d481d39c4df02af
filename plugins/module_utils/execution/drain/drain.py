# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``drain`` from start to end: plan or resume, move, look again, shut down what cannot leave, report."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from ...api.errors import Blocked, Conflict, Invalid, MobilityError
from ...api.session import Session
from ...model.state import ClusterState
from ...planning.drain import plan_drain
from ...planning.placement.plan import Fate, Move, Plan, Step, StepKind
from ...planning.placement.versions import one_way
from ...planning.upgrade.planner import plan_return
from ...work.engine import drive
from ...work.report import SILENT, Report, Row, label_of
from ..locate import checked, find_node, read_resources
from ..plan_origin import is_for_cluster
from ..rights import Rights, read_rights, require
from ..selector import Selector
from ..snapshot.collect import EVERYTHING, SnapshotParts, collect
from .book import MAINTENANCE, Book, added
from .foreign import Foreign
from .journal import Journal, locked
from .moves import PATIENCE, StepMoves
from .request import DrainRequest
from .result import failure, finished, foretold, shown, total
from .stop import POLL, Stops, start_again
from .view import View

ROUNDS = 4
"""How often guests that have come to the node meanwhile are planned for."""


def run(
    session: Session, request: DrainRequest, report: Report = SILENT, *, check: bool = False, restore: bool = False
) -> dict[str, Any]:
    """Return the module's result.

    :param check: plan only. :param restore: start the guests that a drain has stopped.
    :raises MobilityError: kind ``blocked`` before anything is moved, ``task_failed`` with all that was done.
    """
    path = request.journal or default_journal(session, request)
    if restore:
        return _restore(session, request, path, report, check)
    opening = Opening(session, request=request, report=report, path=path)
    if check:
        return opening.foretold()
    with locked(path):
        drive(opening, session.clock, None, report)
        drain = opening.begin()
        return drain if isinstance(drain, dict) else drain.carried_out(report)


@dataclass(slots=True)
class Opening:
    """Waits until moves that others have started are over, because what is locked cannot be planned for.

    See :class:`Work`. Then it plans, or resumes what an earlier run has left.
    """

    session: Session
    request: DrainRequest
    report: Report
    path: Path
    over: bool = False
    foreign: Foreign = field(init=False)
    view: View = field(init=False)
    started: float = field(init=False)

    def __post_init__(self) -> None:
        node = self.request.node
        self.foreign = Foreign(self.session, (node,) if node else ())
        self.view = View(self.session, self.request.policy)
        self.started = self.session.clock.monotonic()

    def poll(self) -> None:
        """:raises Conflict: others keep starting moves."""
        journal = Journal.open(self.path)
        if not journal.unfinished and self.foreign.sources:
            self.foreign.look(Book.read(journal).own_tasks, "", frozenset(), self.view.guests)
        self.over = journal.unfinished or not self.foreign.waits

    def pause(self) -> float:
        return 2.0

    def rows(self) -> list[Row]:
        held = sorted(self.foreign.holding)
        return [{"vmid": 0, "name": "", "state": "waiting", "held_by": held}] if held else []

    def foretold(self) -> dict[str, Any]:
        """Return the result of check mode."""
        book = self._book()
        if not book.journal.unfinished:
            return self._planned(book)[-1]
        plan, step = self._unfinished(book)
        return foretold(plan, step, self.path) | {"changed": True, "resumed": True}

    def begin(self) -> Drain | dict[str, Any]:
        """Return the work to carry out, or the result when there is none."""
        book = self._book()
        if book.journal.unfinished:
            self._unfinished(book)
            book.note("resume")
            drain = Drain(self, book)
            drain.moves.resume()
            return drain
        state, plan, step, result = self._planned(book)
        back = Journal.open(_way_back(self.path))
        if back.unfinished:
            # The guests leave again, so an interrupted return has to be planned again too.
            back.renew()
        if not result["changed"]:
            return result
        left, away = book.off, {}
        if book.node == step.node and book.ended is not None and not book.ended["empty"]:
            # This run continues that work, so these guests are to return too.
            away = book.away
        book.journal.renew()
        book = Book(book.journal)
        book.begin(plan, step.number, step.node, _options(self.request))
        for row in left:
            # An earlier drain has stopped them, and nobody has started them since.
            book.note("stopped", row=row)
        if away:
            book.note("away", guests=away)
        self.view.start_with(state)
        return Drain(self, book, result["warnings"])

    def _book(self) -> Book:
        """Return what the journal says. :raises Conflict: it, or the plan, is for another cluster."""
        book = Book.read(Journal.open(self.path))
        if book.journal.unfinished or book.off:
            _refuse_other_cluster(self.session, book.plan, f"The journal {self.path}")
        if self.request.plan is not None:
            _refuse_other_cluster(self.session, self.request.plan, "The plan")
        return book

    def _unfinished(self, book: Book) -> tuple[Plan, Step]:
        """Return the plan and the step to resume. :raises Conflict: the earlier run was about something else."""
        request, plan, step = self.request, book.plan, book.current_step
        if plan is None or step is None:
            raise Invalid(f"The journal {self.path} does not contain a plan. Remove it.")
        other = request.plan is not None and request.plan.fingerprint != plan.fingerprint
        other = other or bool(request.node and book.node and request.node != book.node)
        # A given plan has its own targets, and guests that return go where they were.
        now = _options(request) if request.node and request.plan is None else {}
        before = [f"{name}: {value}" for name, value in book.options.items() if value != now.get(name, value)]
        if other or before:
            what, where = "another plan" if other else "other options", f"on {book.node or 'guests'}"
            raise Conflict(
                f"The journal {self.path} belongs to unfinished work with {what} ({', '.join([where, *before])})."
                " Finish that work first, or remove the journal to abandon it.",
                journal=str(self.path),
            )
        self.report.plan(plan.as_dict(), step.number)
        return plan, step

    def _planned(self, book: Book) -> tuple[ClusterState, Plan, Step, dict[str, Any]]:
        """Return the plan, its step, and the result of check mode.

        :raises Blocked: the plan cannot be carried out. :raises PermissionDenied: the user lacks a privilege for it.
        """
        request = self.request
        rights = read_rights(self.session)
        require(rights, ["drain"], "to plan the moves")
        if request.plan is None:
            state = collect(self.session, SnapshotParts(EVERYTHING | {"history"}))
            # What an earlier run has shut down is started again where it is.
            off = frozenset(row["vmid"] for row in book.off)
            plan = plan_drain(state, request.node, replace(request.policy, off=off))
            step = _step(plan, request)
        else:
            # The other guests were judged with the plan, which counts all the memory that they may use.
            plan = request.plan
            step = _step(plan, request)
            sources = {move.source for move in plan.moves_of(step)} | {step.node} - {""}
            state = collect(self.session, SnapshotParts(EVERYTHING, Selector(nodes=frozenset(sources))))
        stopping = [stay.guest for stay in plan.stays if stay.step == step.number and stay.fate is Fate.STOP]
        _may(rights, plan.moves_of(step), stopping, state, request)
        result = foretold(plan, step, self.path)
        self.report.plan(result["plan"], step.number)
        if plan.problems and plan.kind == "drain":
            raise Blocked(f"{plan.refusal} Nothing was changed.", **result)
        _refuse_one_way(plan, step, state)
        result |= {"changed": bool(step.moves or stopping), "warnings": _warnings(plan, step, state)}
        return state, plan, step, result


class Drain:
    """The work of one step; see :class:`Work`. The journal holds what is needed to resume it."""

    def __init__(self, opening: Opening, book: Book, warnings: Sequence[str] = ()) -> None:
        self.warnings = warnings
        self.session, self.request = opening.session, opening.request
        self.view, self.started, self.book = opening.view, opening.started, book
        sources = {entry.move.source for entry in book.entries.values()} | {book.node} - {""}
        self.view.nodes = tuple(sorted(sources))
        opening.foreign.watch(self.view.nodes)
        self.moves = StepMoves(
            session=self.session,
            book=book,
            view=self.view,
            foreign=opening.foreign,
            limits=book.plan.limits if book.plan is not None else self.request.policy.limits,
            request=self.request.move,
            order=self.request.order,
        )
        self.stops = Stops(self.session, book=book, view=self.view, timeout=self.request.stop_timeout)
        self._moved = False

    @property
    def over(self) -> bool:
        return self._moved and self.stops.over

    def poll(self) -> None:
        """:raises Conflict: somebody else is moving guests away from the node."""
        if not self._moved:
            self.moves.poll()
            self._moved = self.moves.over and not self._another_round()
        if self._moved:
            self.stops.poll()

    def pause(self) -> float:
        return POLL if self._moved else self.moves.pause()

    def rows(self) -> list[Row]:
        return [*self.moves.rows(), total(self.book, self.moves, self.session.clock.monotonic() - self.started)]

    def carried_out(self, report: Report) -> dict[str, Any]:
        """Do it all and return the result. :raises MobilityError: the work is not complete."""
        timeout, book = self.request.timeout, self.book
        # What moves does not need this run: it can wait for a while until the cluster answers again.
        if not drive(self, self.session.clock, self.started + timeout if timeout else None, report, PATIENCE):
            raise self.moves.failed_in_time(timeout)
        self.view.forget()
        seconds = self.session.clock.monotonic() - self.started
        end = self.session.insist(lambda: finished(book, self.view, self.stops, seconds))
        book.note("end", outcome={"empty": end["empty"], "summary": end["summary"]})
        error = failure(book, end)
        if error is not None:
            raise error
        return {"changed": True, **shown(book), **end, "warnings": [*self.warnings, *end["warnings"]]}

    def _another_round(self) -> bool:
        """Plan for guests on the node that the plan does not know, that have come back, or that are to be shut down."""
        book = self.book
        if not book.node or book.rounds >= ROUNDS + (not book.judged):
            return False
        self.view.forget()
        known = {stay.guest for stay in book.stays if book.judged or stay.fate is not Fate.STOP}
        known |= {row["vmid"] for row in book.off}
        known |= {entry.move.guest for entry in book.entries.values() if entry.stage in ("failed", MAINTENANCE)}
        here = [guest for guest in self.view.guests() if guest.node == book.node and guest.vmid not in known]
        if not any(guest.running or (self.request.policy.stopped and not guest.template) for guest in here):
            return False
        state = collect(self.session, SnapshotParts(EVERYTHING))
        self.view.start_with(state)
        plan = plan_drain(state, book.node, self.request.policy)
        first = max(book.entries, default=0)
        wanted = {guest.vmid for guest in here}
        moves = [_renumbered(move, first, book.step) for move in plan.moves if move.guest in wanted]
        stays = [stay for stay in plan.stays if stay.guest in wanted]
        book.note("add", **added(moves, stays))
        return True


def _renumbered(move: Move, first: int, step: int) -> Move:
    return replace(move, id=move.id + first, step=step, after=tuple(number + first for number in move.after))


def _may(
    rights: Rights, moves: tuple[Move, ...], stopping: list[int], state: ClusterState, request: DrainRequest
) -> None:
    """:raises PermissionDenied: a guest would be moved, or stopped, that the user has no right to."""
    uses = ["drain"]
    targets = sorted(set(request.policy.judge.storage_map.values()))
    if targets:
        uses.append("drain.target_storage")
    require(rights, uses, "to move the guests", vmid=[move.guest for move in moves], storage=targets)
    managed = {guest.vmid for guest in state.guests if guest.managed}
    plain = [vmid for vmid in stopping if vmid not in managed]
    require(rights, ["drain.stop"] if plain else (), "to stop guests that cannot move", vmid=plain)
    require(rights, ["drain.stop_ha"] if len(plain) < len(stopping) else (), "to stop guests that cannot move")


def _refuse_other_cluster(session: Session, plan: Plan | None, what: str) -> None:
    """:raises Conflict: it is for another cluster, which may have the same name."""
    if plan is not None and not is_for_cluster(session, plan):
        raise Conflict(
            f"{what} is for another cluster, which may also be called {plan.cluster}: check api_host. To start again on"
            " this one, omit or remove it. Nothing was changed."
        )


def _options(request: DrainRequest) -> dict[str, Any]:
    """Return the options with which an interrupted drain has to be resumed."""
    policy = request.policy
    return {
        "pinned": policy.pinned.value,
        "to": ",".join(sorted(policy.to or ())) or "all nodes",
        "stopped": str(policy.stopped).lower(),
    }


def _step(plan: Plan, request: DrainRequest) -> Step:
    """:raises Invalid: the plan has no such step."""
    for step in plan.steps:
        if request.step == step.number or (request.step is None and step.node == request.node):
            return step
    wanted = f"step {request.step}" if request.step is not None else f"step for {request.node}"
    nodes = ", ".join(step.node for step in plan.steps if step.node) or "none"
    raise Invalid(f"The plan has no {wanted}. Its nodes are: {nodes}.")


def _warnings(plan: Plan, step: Step, state: ClusterState) -> list[str]:
    """Return a warning if guests leave for nodes from which they cannot return, unless the node is upgraded next."""
    if step.kind is not StepKind.DRAIN:
        return []
    newer = sorted({move.target for move in plan.moves_of(step)} & one_way(state, step.node))
    return [f"Guests cannot return from {', '.join(newer)} before {step.node} is upgraded."] if newer else []


def _refuse_one_way(plan: Plan, step: Step, state: ClusterState) -> None:
    """:raises Blocked: the node was upgraded since the plan was made, and the others are too old for its guests now."""
    others = {node.name for node in state.nodes if node.online} - {step.node}
    if step.node in state.outdated or not others or others - state.outdated.keys():
        return
    here = {config.vmid for config in state.guest_configs if config.node == step.node and config.identified}
    held = [move.label for move in plan.moves if move.step == step.number and move.guest in here]
    if held:
        more = f" and {len(held) - 1} more" if held[1:] else ""
        raise Blocked(
            f"{step.node} has already been upgraded, and {held[0]}{more} cannot move to a node that has not. Upgrade"
            f" another node first, or create a new plan. Nothing was changed.",
            guests=held,
        )


def _restore(session: Session, request: DrainRequest, path: Path, report: Report, check: bool) -> dict[str, Any]:
    book = Book.read(Journal.open(path))
    if request.node and not book.node:
        find_node(read_resources(session), request.node)
    rows = book.off
    result = {"changed": bool(rows), "node": request.node, "started": rows, "journal": str(path)}
    if rows:
        _refuse_other_cluster(session, book.plan, f"The journal {path}")
    for row in rows:
        report.say(f"  {label_of(row)}  will be started")
    if check or not rows:
        return result
    return result | {"started": start_again(session, book)}


def bring_back(
    session: Session, request: DrainRequest, report: Report = SILENT, *, check: bool = False
) -> dict[str, Any]:
    """Start the guests that a drain has stopped, and move back those that it has moved. Return the module's result.

    :raises Conflict: the drain has not ended. :raises MobilityError: as :func:`run`.
    """
    path = request.journal or default_journal(session, request)
    book = Book.read(Journal.open(path))
    if book.journal.unfinished:
        raise Conflict(f"The drain of {request.node} was interrupted. Run it again first; then its guests can return.")
    homes = {vmid: home for vmid, (home, _now) in book.away.items()}
    if homes:
        _refuse_other_cluster(session, book.plan, f"The journal {path}")
    result = _restore(session, request, path, report, check) | {"moves": [], "left": []}
    way, plan = _way_back(path), None
    if not Journal.open(way).unfinished:
        plan = plan_return(collect(session, SnapshotParts(EVERYTHING | {"history"})), homes, request.policy)
        if not plan.steps:
            return result
        if not check:
            # If the node is drained again before all have returned, the next drain must remember the others.
            book.note("end", outcome={**(book.ended or {}), "empty": False})
    try:
        if plan and plan.problems and plan.moves:
            report.plan(plan.as_dict(), 1)
            raise Blocked(f"{plan.refusal} No guest was moved back.")
        back = run(session, replace(request, node="", plan=plan, step=1, journal=way), report, check=check)
    except MobilityError as error:
        error.details |= {
            "changed": result["changed"] or bool(error.details.get("changed")),
            "started": result["started"],
        }
        raise
    back["left"] = [{"vmid": stay.guest, "name": stay.name, "why": stay.why} for stay in plan.stays] if plan else []
    if not check and not back["left"]:
        # Whoever moves one of them later means it.
        book.journal.renew()
    return back | {"node": request.node, "started": result["started"], "changed": result["changed"] or back["changed"]}


def _way_back(path: Path) -> Path:
    """Return the journal of the return of the guests that a drain has moved."""
    return path.with_name(f"{path.stem}-back{path.suffix}")


def default_journal(session: Session, request: DrainRequest) -> Path:
    """Return the path in the user's state folder: one journal for each cluster and node."""
    rows = session.get("/cluster/status") or ()
    name = next((str(row["name"]) for row in rows if row.get("type") == "cluster"), "")
    name = checked("cluster", name or next((str(row["name"]) for row in rows if row.get("type") == "node"), "cluster"))
    folder = os.environ.get("XDG_STATE_HOME") or str(Path("~/.local/state").expanduser())
    work = request.node or f"step-{request.step}"
    return Path(folder) / "pve.mobility" / name / f"drain-{work}.jsonl"
