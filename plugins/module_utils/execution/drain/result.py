# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The results and the progress of a drain, as returned by the module."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...api.session import Session
from ...common.codec import serialize
from ...common.failures import cause
from ...common.quantity import format_count, format_duration, format_short_list
from ...model.verdicts.final_state import casualties_of
from ...planning.guest_actions import guest_actions_of_step, guest_rows
from ...planning.placement.plan import Move, Plan, Step, cannot_leave, parse_plan
from ...planning.placement.progress import DONE, FAILED, MAINTENANCE, SYNCING
from ...planning.placement.refusal import plan_refusal_message
from ...planning.placement.verdict import DrainVerdict
from ...work.report import Report, Row, label_of
from ..executor.moves import StepMoves
from ..executor.state import RunState
from ..locate import read_resources


def check_mode_result(plan: Plan, step: Step, journal: Path) -> dict[str, Any]:
    """Return what is known before anything is done: also the result of check mode."""
    moves = plan.moves_of(step)
    return {
        "node": step.node,
        "plan": plan.as_dict(),
        "step": step.number,
        "journal": str(journal),
        "resumed": False,
        "empty": False,
        "in_the_way": [],
        "moves": [],
        "left": [
            {
                "vmid": stay.guest,
                "name": stay.name,
                "fate": stay.fate.value,
                "why": stay.why,
                "findings": list(stay.findings),
                "remedy": stay.remedy,
            }
            for stay in plan.stays_of(step.number)
        ],
        "stopped": [],
        "maintenance": [move.guest for move in moves if move.needs_maintenance],
        "casualties": [],
        "summary": {"guests": len(moves), "moved": 0, "failed": 0, "bytes": step.bytes, "seconds": step.seconds},
        "diff": _diff(moves),
    }


def _diff(moves: Iterable[Move]) -> dict[str, dict[str, str]]:
    return {"before": {move.label: move.source for move in moves}, "after": {move.label: move.target for move in moves}}


def summarize_plan(state: RunState) -> dict[str, Any]:
    """Return ``plan``, ``step`` and ``diff`` of the result, for work that has started."""
    plan = state.plan.as_dict() if state.plan is not None else {}
    return {"plan": plan, "step": state.step, "diff": _diff([entry.move for entry in state.entries.values()])}


def drain_result(verdict: DrainVerdict, state: RunState, seconds: float) -> dict[str, Any]:
    """Return the result of the module."""
    entries = state.entries.values()
    moved = [row for row in verdict.moves if row["state"] == "moved"]
    warnings = [text for entry in entries for text in entry.row.get("warnings", ())]
    warnings += verdict.warnings
    warnings += [
        f"A failed migration of {entry.move.label} left {', '.join(entry.leftovers)} behind."
        for entry in entries
        if entry.leftovers
    ]
    return {
        # After a move that has failed, HA may have taken the guest elsewhere.
        "changed": bool(moved or state.off or any(entry.started for entry in entries)),
        "lost": serialize(verdict.lost),
        "node": state.node,
        "journal": str(state.journal.path),
        "empty": verdict.empty,
        "running": [item.guest.vmid for item in verdict.left if item.guest.status != "stopped"],
        "in_the_way": list(verdict.in_the_way),
        "moves": list(verdict.moves),
        "left": [item.as_dict() for item in verdict.left],
        "stopped": state.off,
        "misses": _failed_attempt_rows(state),
        "casualties": [end.as_casualty() for end in casualties_of(verdict.ends)],
        "maintenance": [entry.move.guest for entry in entries if entry.stage == MAINTENANCE],
        "warnings": warnings,
        "duration_s": round(seconds, 1),
        "summary": {
            "guests": len(verdict.moves),
            "moved": len(moved),
            "failed": sum(row["state"] == FAILED for row in verdict.moves) + len(state.not_stopped),
            "bytes": sum(row.get("bytes") or 0 for row in moved),
            "seconds": round(seconds, 1),
        },
    }


def _failed_attempt_rows(state: RunState) -> list[Row]:
    """Return a row for each target to which a move has failed, with the cause."""
    rows: list[Row] = []
    for entry in state.entries.values():
        move = entry.move
        for target, why in entry.failed.items():
            rows.append(
                {"vmid": move.guest, "name": move.name, "source": move.source, "target": target, "why": cause(why)}
            )
    return rows


def planned_guest_rows(session: Session, result: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return rows for the guests of the plan in a result, for those that HA brings back, and for started ones."""
    planned = {row["vmid"]: ("shutdown", "") for row in result.get("started", ())}
    planned |= {row["vmid"]: (row["action"], row["target"]) for row in result.get("guests", ())}
    if result.get("plan"):
        planned = guest_actions_of_step(parse_plan(result["plan"]), result["step"]) | planned
    return guest_rows(session.retry(lambda: read_resources(session)).guests, planned) if planned else []


def closing_line(result: Mapping[str, Any]) -> str:
    """Return the last line of a drain, such as ``pve1 is empty: 7 guests moved in 2 min 3 s``."""
    moved = f"{format_count(result['summary']['moved'], 'guest')} migrated"
    took = f"in {format_duration(result['duration_s'])}"
    if not result["node"]:
        return f"{moved} back {took}"
    running = [label_of(row) for row in result["left"] if row["vmid"] in result["running"]]
    if result["maintenance"] and set(result["running"]) <= set(result["maintenance"]):
        left = format_count(len(result["maintenance"]), "guest")
        if not result["summary"]["moved"]:
            return f"{result['node']}: HA maintenance mode is to migrate {left}"
        return f"{result['node']}: {moved} {took}, and {left} left to HA maintenance mode"
    if result["empty"] is None:
        state = "may still run guests that this account cannot see"
    elif result["empty"]:
        state = "is empty"
    elif running:
        state = f"still runs {format_short_list(running)}"
    else:
        state = "is not empty"
    stopped = f", {len(result['stopped'])} shut down" if result["stopped"] else ""
    return f"{result['node']} {state}: {moved} {took}{stopped}"


def explain_refusal(plan: Plan, step: int, report: Report, *, in_upgrade: bool = False) -> str:
    """Return why the plan cannot be carried out, and print the rest of the plan, so that no cause appears twice."""
    first, *others = plan.problems
    causes = {stay.problem: stay for stay in plan.stays}
    alike = []
    if stay := causes.get(first):
        alike = [item for item in plan.stays if (item.fate, item.explanation) == (stay.fate, stay.explanation)]
        first = cannot_leave(format_short_list([item.label for item in alike]), stay.node) + stay.explanation
        others = [problem for problem in others if causes.get(problem) not in alike]
    stays = tuple(item for item in plan.stays if item not in alike)
    if plan.moves or stays or others:
        report.plan(replace(plan, problems=tuple(others), stays=stays).as_dict(), step)
    return plan_refusal_message(replace(plan, problems=(first, *others)), in_upgrade=in_upgrade)


# ---------------------------------------------------------------- while it runs


def total_progress_row(state: RunState, work: StepMoves, seconds_left: int | None) -> Row:
    """Return the progress of the whole drain."""
    entries = list(state.entries.values())
    bytes_ = sum(entry.move.bytes for entry in entries if entry.stage != FAILED)
    sent = sum(entry.move.bytes for entry in entries if entry.stage == DONE)
    sent += sum(
        min(follower.progress.carried, state.entries[number].move.bytes) for number, follower in work.followers.items()
    )
    return {
        "vmid": 0,
        "name": state.node,
        "state": "total",
        "guests": len(entries),
        "done": sum(entry.stage == DONE for entry in entries),
        "failed": sum(entry.stage == FAILED for entry in entries),
        "moving": len(work.followers),
        "syncing": sum(entry.stage == SYNCING for entry in entries),
        "held_by": sorted(work.other_runs.holding),
        "bytes": bytes_,
        "sent": sent,
        "eta_s": seconds_left,
    }
