# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The results and the progress of a drain, as returned by the module."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...api.session import Session
from ...model.closing import casualties_of
from ...model.codec import plain
from ...model.quantity import count, duration, few
from ...planning.fates import fates, guest_rows
from ...planning.placement.plan import Move, Plan, Step, plan_from
from ...planning.placement.progress import DONE, FAILED, MAINTENANCE, SYNCING, cause
from ...planning.placement.refusal import refusal_of
from ...planning.placement.verdict import DrainVerdict
from ...work.report import Report, Row, label_of
from ..locate import read_resources
from ..moving.moves import StepMoves
from ..moving.state import RunState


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
        "maintenance": [],
        "casualties": [],
        "summary": {"guests": len(moves), "moved": 0, "failed": 0, "bytes": step.bytes, "seconds": step.seconds},
        "diff": _diff(moves),
    }


def _diff(moves: Iterable[Move]) -> dict[str, dict[str, str]]:
    return {"before": {move.label: move.source for move in moves}, "after": {move.label: move.target for move in moves}}


def summarize_plan(state: RunState) -> dict[str, Any]:
    """Return the plan of started work, to show it."""
    plan = state.plan.as_dict() if state.plan is not None else {}
    return {"plan": plan, "step": state.step, "diff": _diff([entry.move for entry in state.entries.values()])}


def as_result(verdict: DrainVerdict, state: RunState, seconds: float) -> dict[str, Any]:
    """Return the result of the module."""
    entries = state.entries.values()
    moved = [row for row in verdict.moves if row["state"] == "moved"]
    warnings = [text for entry in entries for text in entry.row.get("warnings", ())]
    warnings += verdict.warnings
    warnings += [
        f"A failed move of {entry.move.label} left {', '.join(entry.leftovers)} behind."
        for entry in entries
        if entry.leftovers
    ]
    return {
        # After a move that has failed, HA may have taken the guest elsewhere.
        "changed": bool(moved or state.off or any(entry.started for entry in entries)),
        "lost": plain(verdict.lost),
        "node": state.node,
        "journal": str(state.journal.path),
        "empty": verdict.empty,
        "running": [item.guest.vmid for item in verdict.left if item.guest.status != "stopped"],
        "in_the_way": list(verdict.in_the_way),
        "moves": list(verdict.moves),
        "left": [item.as_dict() for item in verdict.left],
        "stopped": state.off,
        "misses": _misses(state),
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


def _misses(state: RunState) -> list[Row]:
    """Moves that did not work, whose guests go elsewhere or have yet to."""
    return [
        {"vmid": move.guest, "name": move.name, "source": move.source, "target": target, "why": cause(why)}
        for move, failed in ((entry.move, entry.failed) for entry in state.entries.values())
        for target, why in failed.items()
    ]


def guests_of(session: Session, result: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the guests of the plan in a result, and those that were shut down earlier and are started now."""
    planned = {row["vmid"]: ("shutdown", "") for row in result.get("started", ())}
    if result.get("plan"):
        planned = fates(plan_from(result["plan"]), result["step"]) | planned
    return guest_rows(session.insist(lambda: read_resources(session)).guests, planned) if planned else []


def closing_line(result: Mapping[str, Any]) -> str:
    """``pve1 is empty: 7 guests moved in 2 min 3 s, 1 shut down``."""
    moved = f"{count(result['summary']['moved'], 'guest')} moved"
    took = f"in {duration(result['duration_s'])}"
    if not result["node"]:
        return f"{moved} back {took}"
    running = [label_of(row) for row in result["left"] if row["vmid"] in result["running"]]
    state = "is empty" if result["empty"] else f"still runs {few(running)}" if running else "is not empty"
    if result["empty"] is None:
        state = "may still run guests that this account cannot see"
    return f"{result['node']} {state}: {moved} {took}" + (
        f", {len(result['stopped'])} shut down" if result["stopped"] else ""
    )


def explain_refusal(plan: Plan, step: int, report: Report, *, in_upgrade: bool = False) -> str:
    """Return why the plan cannot be carried out, and print the rest of the plan, so that no cause appears twice."""
    first, *others = plan.problems
    causes = {f"{stay.label} cannot leave {stay.node}: {stay.why}; {stay.remedy}.": stay for stay in plan.stays}
    alike = []
    if stay := causes.get(first):
        alike = [item for item in plan.stays if (item.fate, item.why) == (stay.fate, stay.why)]
        first = few([item.label for item in alike]) + first.removeprefix(stay.label)
        others = [problem for problem in others if causes.get(problem) not in alike]
    stays = tuple(item for item in plan.stays if item not in alike)
    if plan.moves or stays or others:
        report.plan(replace(plan, problems=tuple(others), stays=stays).as_dict(), step)
    return refusal_of(replace(plan, problems=(first, *others)), in_upgrade=in_upgrade)


# ---------------------------------------------------------------- while it runs


def total(state: RunState, work: StepMoves, seconds_left: int | None) -> Row:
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
