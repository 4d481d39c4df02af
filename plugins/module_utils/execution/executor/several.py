# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate`` for several guests, with the planner and the executor of drains. One failure stops no other guest."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from typing import Any

from ...api.errors import MobilityError, TaskFailed, TimedOut, TransientError
from ...api.session import Session
from ...checks.finding import Finding
from ...model.cluster.resources import Guest, Resources
from ...model.moves.move import Mode, default_move_mode
from ...model.state import ClusterState
from ...model.verdicts.final_state import End, GuestEnd, GuestStart, describe_failed_guests, start_instructions
from ...planning.placement.flooding import flooding_findings
from ...planning.placement.moves import judge_cluster_scope
from ...planning.placement.plan import Plan
from ...planning.placement.policy import Policy
from ...planning.placement.progress import DONE, DrainMove, initial_guest_states
from ...planning.placement.spread import plan_spread
from ...work.engine import OUTAGE, poll_until_over
from ...work.record import Records
from ...work.report import Report
from ..changes import refuse_blocking
from ..guest.closing import close_run
from ..guest.paused import noting_running_vms
from ..locate import find_guest, find_node, read_resources
from ..move import outcome
from ..move.in_flight import InFlightReader
from ..move.in_progress import shows_no_move
from ..move.migrate import require_budgets, run
from ..move.policy import read_proofs, resolve_placement
from ..move.prepare import MoveContext, MoveDecision, add_unmoved_guest_details, snapshot_for_moves
from ..move.request import MoveRequest
from ..move.thin_space import ThinSpace, settle_thin_space
from ..move.way import put_discs_back
from .journal import UnsavedJournal
from .moves import StepMoves
from .other_runs import OtherRuns
from .state import RunState
from .view import ClusterView

Result = dict[str, Any]


def migrate_all(
    session: Session,
    request: MoveRequest,
    report: Report,
    typed: Sequence[str],
    policy: Policy,
    check: bool,
    *,
    lenient: bool = False,
) -> Result:
    """Migrate several guests, and return the module's result with an entry for each.

    The result is returned also if some guests were not moved.

    :param typed: the guests as the user typed them: VMIDs or names.
    :param lenient: whether a placement rule may select no guest, or name a node that is gone; see
        :func:`build_placement`.
    """
    seen = read_resources(session)
    policy = replace(resolve_placement(policy, seen.guests, seen.nodes, lenient=lenient), to=request.targets)
    rows: dict[str, Result] = {}
    found: dict[str, Guest] = {}
    for name in typed:
        try:
            guest = found[name] = find_guest(seen, name)
            for target in request.targets:
                find_node(seen, target)
            if guest.node in request.targets and shows_no_move(guest):
                rows[name] = run(
                    session,
                    replace(request, guest=name),
                    check=check or guest.status != "paused",
                    around=MoveContext(None, seen),
                )
        except MobilityError as error:
            rows[name] = _failed_row({}, error)
    warnings: list[str] = []
    thin_space = ThinSpace()
    starts = {guest.vmid: GuestStart(guest, ran=False) for guest in found.values()}
    if pending := {name: guest for name, guest in found.items() if name not in rows}:
        away = {guest.vmid: guest for guest in pending.values()}
        request, policy, warnings = read_proofs(session, request, policy, guests=seen.guests, moving=away, check=check)
        if policy.max_down:
            # A container that is off for its move is waited for, unlike one that is down.
            seen = InFlightReader(session).read(seen, (), own=away).corrected(seen)
        moves = _BatchMove(session, request, policy, report=report, seen=seen, guests=list(away.values()), check=check)
        with noting_running_vms(session, () if check else away.values()):
            moved = moves.run(check)
        arrivals = {vmid: row["node"] for vmid, row in moved.items() if row["moved"]}
        thin_space = settle_thin_space(session, moves.state, arrivals, request, report=report)
        rows |= {name: moved[guest.vmid] for name, guest in pending.items()}
        starts |= moves.starts
    # Resuming a VM that is already on its target is work too.
    if not check and (pending or session.written.made):
        ends, notes = close_run(session, [replace(start, targets=request.targets) for start in starts.values()])
        rows |= {name: _with_closing_look(rows[name], ends[guest.vmid]) for name, guest in found.items()}
        warnings += notes
    result = _combined_result([{"name": name, **rows[name]} for name in typed])
    return thin_space.added_to(result | {"warnings": [*warnings, *result["warnings"]]})


class _BatchMove:
    """Plans and carries out the moves of the guests that are not on a target yet."""

    def __init__(
        self,
        session: Session,
        request: MoveRequest,
        policy: Policy,
        *,
        report: Report,
        seen: Resources,
        guests: list[Guest],
        check: bool,
    ) -> None:
        self.session, self.request, self.policy, self.report = session, request, policy, report
        self.seen, self.guests = seen, guests
        self.started = session.clock.monotonic()
        self.state = ClusterState(nodes=seen.nodes, guests=seen.guests)
        self.findings: list[Finding] = []
        self.starts: dict[int, GuestStart] = {}
        if request.preflight != "skip" or request.eject:
            timed = check or any(map(request.may_restart, guests))
            self.state = snapshot_for_moves(session, seen, self._concerned_vmids(), request.targets, timed=timed)
        if request.preflight != "skip":
            nodes = {*request.targets, *(guest.node for guest in guests)}
            self.findings = judge_cluster_scope(self.state, policy.judge, nodes, guests)

    def _concerned_vmids(self) -> set[int]:
        """Return the guests, those that HA may take along, and those that may be linked clones of a template."""
        with_ha = {guest.node for guest in self.guests if guest.managed}
        with_template = {guest.node for guest in self.guests if guest.template}
        found = {guest.vmid for guest in self.seen.guests if guest.node in with_template}
        found |= {guest.vmid for guest in self.seen.guests if guest.managed and guest.node in with_ha}
        return found | {guest.vmid for guest in self.guests}

    def run(self, check: bool) -> dict[int, Result]:
        """Move the guests, or only check the moves, and return the result of each by VMID."""
        rows: dict[int, Result] = {}
        for guest in self.guests:
            try:
                self._refuse_beforehand(guest)
            except MobilityError as error:
                self.report.say(f"  {guest.label}  was not migrated: {error.message}", "red")
                add_unmoved_guest_details(error, guest)
                rows[guest.vmid] = _failed_row({}, error)
        guests = [guest for guest in self.guests if guest.vmid not in rows]
        plan = plan_spread(self.state, guests, self.policy, restart=self.request.mode == Mode.RESTART.value)
        self.findings += flooding_findings(plan, plan.moves, self.state, self.policy.judge)
        if plan.moves:
            self.report.findings(item.as_dict() for item in self.findings)
        found = self._check_plan(plan) if check else self._carry_out(plan)
        for vmid, row in found.items():
            rows[vmid] = row | {
                "findings": [*row.get("findings", ()), *(item.as_dict() for item in self._findings_for(vmid))]
            }
        return rows

    def _findings_for(self, vmid: int) -> list[Finding]:
        """Return the findings about the cluster, and those about one guest."""
        return [item for item in self.findings if item.guest in (None, vmid)]

    def _refuse_beforehand(self, guest: Guest) -> None:
        """Refuse a guest before planning if its move can never be allowed.

        :raises Blocked: a finding about the cluster blocks the move, or no order of moves can keep a budget.
        """
        if shows_no_move(guest) and guest.node not in self.state.offline:
            what = f"{guest.label} cannot migrate"
            refuse_blocking(what, self._findings_for(guest.vmid), self.request.accept, self.request.preflight)
            require_budgets(self.seen, self.policy, guest, default_move_mode(guest, guest.running))

    def _check_plan(self, plan: Plan) -> dict[int, Result]:
        """Run each move of the plan in check mode, and return the results by VMID."""
        rows: dict[int, Result] = {}
        following = {move.guest: move.target for move in plan.moves}
        for move in plan.moves:
            arriving = {vmid: row["target"] for vmid, row in rows.items() if not row.get("failed")}
            around = MoveContext(self.state, self.seen, arriving, judge=self.policy.judge, following=following)
            request = replace(self.request, guest=str(move.guest), targets=(move.target, *move.others))
            try:
                rows[move.guest] = run(self.session, request, self.report, check=True, around=around)
            except MobilityError as error:
                self.report.say(f"  {move.label}  cannot be migrated: {error.message}", "red")
                rows[move.guest] = _failed_row({}, error)
        return rows

    def _carry_out(self, plan: Plan) -> dict[int, Result]:
        """Carry out the moves of the plan, and return the results by VMID."""
        session, request = self.session, self.request
        state = RunState(UnsavedJournal())
        state.begin(plan, 1, (), {})
        view = ClusterView(session, self.policy, Records(session), nodes=tuple({move.source for move in plan.moves}))
        view.start_with(self.state)
        moves = StepMoves(
            session=session,
            lease=None,
            state=state,
            view=view,
            other_runs=OtherRuns(session, ()),
            limits=plan.limits,
            request=request,
            report=self.report,
            exact=True,
        )
        unfinished: MobilityError = TimedOut("the time limit was reached")
        until = self.started + request.timeout if request.timeout else None
        try:
            with closing(moves):
                if not poll_until_over(moves, session.clock, until, self.report, OUTAGE):
                    moves.finish_restarts(unfinished.message if request.on_timeout == "cancel" else "")
        except TransientError as silence:
            unfinished = silence
        for number in list(moves.followers):
            moves.stop_following(state.entries[number], unfinished)
        ran = [guest.vmid for guest in self.guests if guest.status == "running" and state.of_guest(guest.vmid)]
        self.starts = {start.guest.vmid: start for start in initial_guest_states(state.entries.values(), ran)}
        rows = {entry.move.guest: _guest_result(entry, unfinished) for entry in state.entries.values()}
        for vmid, moving in moves.ejecting.items():
            if rows[vmid].get("failed") and rows[vmid]["node"] == moving.source:
                rows[vmid]["msg"] = " ".join([rows[vmid]["msg"], *put_discs_back(session, [moving])])
        return rows


def _with_closing_look(row: Result, end: GuestEnd) -> Result:
    """Return the result of a guest as the closing look shows it. The outcome of its move only adds the cause."""
    row = end.added_to(row)
    if row.get("failed"):
        return row | {
            "msg": row["msg"] + end.postscript(row["failure"]) + start_instructions([end]),
            "failure": {**row["failure"], **end.facts},
        }
    if end.failed:
        moved = row["moved"] and end.end is not End.ELSEWHERE
        return (
            row
            | {"moved": moved}
            | _failure_fields(TaskFailed(describe_failed_guests([end]), guest=end.guest.vmid, **end.facts))
        )
    return row


def _guest_result(entry: DrainMove, unfinished: MobilityError) -> Result:
    """Return what a single ``migrate`` would have returned.

    :param unfinished: the reason to give if the move has not started.
    """
    move = entry.move
    base = entry.decided or outcome.initial_result(MoveDecision(entry.guest, move.target, move.mode.value))
    if entry.stage == DONE and entry.row["state"] != "gone":
        moved, node = entry.row["state"] == "moved", entry.row["target"]
        facts = {key: value for key, value in entry.row.items() if key in base}
        diff = {"before": {"node": move.source}, "after": {"node": node}}
        return base | facts | {"changed": moved, "moved": moved, "node": node, "diff": diff}
    if entry.open:
        error = type(unfinished)(f"{move.label} was not migrated: {unfinished.message.rstrip('.')}. Run this again.")
    else:
        error = entry.error or TaskFailed(entry.row.get("msg") or f"{move.label} was deleted before it could migrate.")
    return _failed_row(base | {"changed": entry.started, "lost": []}, error)


def _failed_row(before: Result, error: MobilityError) -> Result:
    now = {"node": error.details["node"]} if "node" in error.details else {}
    return {"changed": False, "moved": False} | before | now | _failure_fields(error)


def _failure_fields(error: MobilityError) -> Result:
    return {"failed": True, "msg": error.message, "failure": error.failure()}


def _combined_result(rows: list[Result]) -> Result:
    diff: dict[str, dict[str, str]] = {"before": {}, "after": {}}
    findings = {}
    for row in rows:
        if not row.get("failed"):
            diff["before"][row["name"]] = row["diff"]["before"]["node"]
            diff["after"][row["name"]] = row["diff"]["after"]["node"]
        for finding in row.get("findings", ()):
            findings[finding["id"], finding["message"]] = finding
    result = {
        "changed": any(row["changed"] for row in rows),
        "diff": diff,
        "guests": rows,
        "findings": list(findings.values()),
        "lost": [loss for row in rows for loss in row.get("lost", ())],
        "warnings": [text for row in rows for text in row.get("warnings", ())],
    }
    if failed := [row for row in rows if row.get("failed")]:
        what = "have failed" if any(row["moved"] or row["failure"].get("died") for row in failed) else "did not migrate"
        dead = [row["msg"] for row in failed if row["failure"].get("died")]
        tried = [row for row in failed if row["changed"]] or failed
        causes = " ".join(dead) or tried[0]["msg"]
        result |= _failure_fields(TaskFailed(f"{len(failed)} of {len(rows)} guests {what}: {causes}"))
    return result
