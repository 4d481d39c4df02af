# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The results and the progress of a drain, as returned by the module."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...api import tasks
from ...api.errors import MobilityError, TaskFailed
from ...model.cluster import Guest
from ...model.codec import plain
from ...model.ha import MAY_START
from ...model.protection import RUNNING, Loss, losses
from ...model.quantity import are, count, duration, few
from ...planning.placement.plan import Fate, Move, Plan, Step
from ...planning.placement.targets import EXCLUDED
from ...work.report import Report, Row, label_of
from ..moving.moves import StepMoves
from ..moving.state import DONE, FAILED, MAINTENANCE, SYNCING, DrainState, cause
from ..moving.view import ClusterView
from .stop import Shutdowns


def check_mode_result(plan: Plan, step: Step, journal: Path) -> dict[str, Any]:
    """Return what is known before anything is done: also the result of check mode."""
    moves = plan.moves_of(step)
    stays = [stay for stay in plan.stays if stay.step == step.number]
    return {
        "node": step.node,
        "plan": plan.as_dict(),
        "step": step.number,
        "journal": str(journal),
        "resumed": False,
        "empty": not moves and not any(stay.fate is not Fate.STAYS for stay in stays),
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
            for stay in stays
        ],
        "stopped": [],
        "maintenance": [],
        "summary": {"guests": len(moves), "moved": 0, "failed": 0, "bytes": step.bytes, "seconds": step.seconds},
        "diff": _diff(moves),
    }


def _diff(moves: Iterable[Move]) -> dict[str, dict[str, str]]:
    return {"before": {move.label: move.source for move in moves}, "after": {move.label: move.target for move in moves}}


def summarize_plan(state: DrainState) -> dict[str, Any]:
    """Return the plan of started work, to show it."""
    plan = state.plan.as_dict() if state.plan is not None else {}
    return {"plan": plan, "step": state.step, "diff": _diff([entry.move for entry in state.entries.values()])}


def final_result(state: DrainState, view: ClusterView, shutdowns: Shutdowns, seconds: float) -> dict[str, Any]:
    """After the last move: what is on the node now is what counts."""
    every_move = [entry.row or {**entry.base(), "state": entry.stage} for entry in state.entries.values()]
    # A guest that HA has brought back has moved twice from the same node. The last move counts.
    rows = [_with_node(row, view) for row in {(row["vmid"], row["source"]): row for row in every_move}.values()]
    moved = [row for row in rows if row["state"] == "moved"]
    failed = [row for row in rows if row["state"] == "failed"]
    left = _left(state, view, shutdowns)
    moving = any(row["moving"] for row in left)
    running = [row["vmid"] for row in left if row["status"] != "stopped"]
    lost = _lost(state, view, shutdowns)
    result: dict[str, Any] = {
        "lost": plain(lost),
        "node": state.node,
        "journal": str(state.journal.path),
        "empty": not running and not moving and not failed,
        "running": running,
        "moves": rows,
        "left": left,
        "stopped": state.off,
        "misses": misses(state),
        "maintenance": [entry.move.guest for entry in state.entries.values() if entry.stage == MAINTENANCE],
        "warnings": [text for row in every_move for text in row.get("warnings", ())]
        + [f"{loss.message}." for loss in lost if loss.what != RUNNING]
        + [
            f"A failed move of {entry.move.label} left {', '.join(entry.leftovers)} behind."
            for entry in state.entries.values()
            if entry.leftovers
        ],
        "duration_s": round(seconds, 1),
        "summary": {
            "guests": len(rows),
            "moved": len(moved),
            "failed": len(failed) + len(shutdowns.failed),
            "bytes": sum(row.get("bytes") or 0 for row in moved),
            "seconds": round(seconds, 1),
        },
    }
    # After a move that has failed, HA may have taken the guest elsewhere.
    result["changed"] = bool(moved or state.off or any(entry.started for entry in state.entries.values()))
    return result


def _with_node(row: Mapping[str, Any], view: ClusterView) -> dict[str, Any]:
    """HA may have taken a guest on from its target."""
    guest = view.guest(row["vmid"])
    return {**row, "node": guest.node} if guest is not None and row["state"] == "moved" else dict(row)


def _lost(state: DrainState, view: ClusterView, shutdowns: Shutdowns) -> list[Loss]:
    """Compare each guest before and after its move. Guests that were shut down on purpose are listed elsewhere."""
    off = {debt.vmid for debt in shutdowns.lease.record.stopped}
    found = []
    for entry in state.entries.values():
        if (guest := view.guest(entry.move.guest)) is not None:
            # The list of resources lags, so the status comes from what the move has seen.
            before = replace(guest, node=entry.move.source, status="running")
            left_off = entry.stage == FAILED and guest.vmid in off
            found += losses(view.any_state(), before, replace(guest, status="stopped" if left_off else "running"))
    return found


def _is_moving(view: ClusterView, guest: Guest, fate: str) -> bool:
    """The source that a move to another cluster keeps is locked for ever, so only a task tells them apart."""
    if guest.hastate in MAY_START and fate == "holds":
        # HA has brought it back, and starts it in a moment.
        return True
    if not guest.maybe_moved_away or fate != Fate.STAYS.value:
        return guest.lock == "migrate"
    try:
        rows = tasks.listed(view.session, guest.node, vmid=guest.vmid)
    except MobilityError:
        return True
    return any(row["type"] == guest.task_type and tasks.listed_status(row).running for row in rows)


def _left(state: DrainState, view: ClusterView, shutdowns: Shutdowns) -> list[dict[str, Any]]:
    """Guests that are still on the node, and why."""
    if not state.node:
        return []
    stays = {stay.guest: stay for stay in state.stays}
    # The list of resources lags by ten seconds.
    off = {vmid for vmid, row in state.stopped.items() if row["state"] == "stopped"}
    found = []
    for guest in view.guests():
        if guest.node not in state.nodes:
            continue
        entry, stay = state.of_guest(guest.vmid), stays.get(guest.vmid)
        why, remedy = "it appeared on the node during the run", "run this again"
        fate = "holds"
        if guest.vmid in shutdowns.failed:
            why, remedy = shutdowns.failed[guest.vmid], "shut it down by hand"
        elif entry is not None and entry.stage == MAINTENANCE:
            why, remedy = "an HA rule prefers this node", "it leaves when the node enters maintenance mode"
        elif entry is not None and entry.stage == "failed":
            why, remedy = str(entry.row.get("msg", entry.why)), "fix the cause and run this again"
        elif guest.vmid in view.policy.exclude:
            why, remedy, fate = EXCLUDED, "", Fate.STAYS.value
        elif stay is not None:
            why, remedy, fate = stay.why, stay.remedy, stay.fate.value
        found.append(
            {
                "vmid": guest.vmid,
                "name": guest.name,
                "status": "stopped" if guest.vmid in off else guest.status,
                "moving": _is_moving(view, guest, fate),
                "fate": fate,
                "why": why,
                "remedy": remedy,
            }
        )
    return found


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


def failure(state: DrainState, result: Mapping[str, Any], *, borrowed: bool) -> MobilityError | None:
    """Return the error for work that is not complete, with everything that was done.

    :param borrowed: it is part of larger work, which starts the guests again that were shut down.
    """
    failed = [row for row in result["moves"] if row["state"] == "failed"]
    held = [row for row in result["left"] if row["vmid"] not in {item["vmid"] for item in failed}]
    held = [row for row in held if row["fate"] == "holds" and (row["status"] != "stopped" or row["moving"])]
    pinned = str(state.options.get("pinned", "fail"))
    if pinned == "skip" or not state.node:
        held = []
    held = [row for row in held if row["vmid"] not in result["maintenance"]]
    if not failed and not held:
        return None
    first = failed[0]["msg"] if failed else f"{label_of(held[0])}: {held[0]['why']}"
    what = f"{state.node} is not empty" if result["left"] else "Some guests were not moved"
    others = [label_of(row) for row in (*failed, *held)][1:]
    more = f" {few(others)} did not move either." if others else ""
    moved = f"{result['summary']['moved']} of {count(len(result['moves']), 'guest')} moved"
    spared = [label_of(row) for row in result["left"] if row["fate"] == Fate.STOP.value and row["status"] != "stopped"]
    if spared:
        moved += f". {few(spared)} {are(spared, 'was', 'were')} not shut down"
    off = [label_of(row) for row in result["stopped"] if row["state"] == "stopped"]
    if off and not borrowed:
        moved += f". {few(off)} {are(off, 'stays', 'stay')} shut down until state=restored or state=returned"
    return TaskFailed(f"{what}: {first.rstrip('.')}.{more} {moved}. Fix the cause and run this again.", **result)


def explain_refusal(plan: Plan, step: int, report: Report) -> str:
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
    return replace(plan, problems=(first, *others)).refusal


# ---------------------------------------------------------------- while it runs


def total(state: DrainState, work: StepMoves, seconds_left: int | None) -> Row:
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


def misses(state: DrainState) -> list[dict[str, Any]]:
    """Moves that did not work, whose guests go elsewhere or have yet to."""
    return [
        {
            "vmid": entry.move.guest,
            "name": entry.move.name,
            "source": entry.move.source,
            "target": target,
            "why": cause(why),
        }
        for entry in state.entries.values()
        for target, why in entry.failed.items()
    ]
