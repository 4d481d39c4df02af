# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``apply``: repairs drift stage by stage. Each stage is planned from the cluster as the one before has left it."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...api.errors import Blocked, PermissionDenied, TaskFailed
from ...api.session import Session
from ...checks.links import PortSpeeds
from ...model.quantity import and_more, count, duration, gib
from ...planning.drift.found import DRIFTED, OK, Item
from ...work.record import Records
from ...work.report import Report
from ..move.policy import for_cluster, move_policy
from ..rights import read_rights, require
from ..status import HostOf
from .compare import items_of, verdict
from .debts import KIND
from .disks import debt_steps, disk_steps
from .placement import await_moves, placement_steps
from .replicas import ha_steps, replica_steps
from .resolve import Comparison, look
from .run import ALLOWANCES, DONE, FAILED, IMPOSSIBLE, NOT_ALLOWED, PLANNED, ApplyRun, ApplyStep, allowances
from .settings import definition_steps, option_steps
from .wanted import Wanted, read_wanted

Stage = Callable[[ApplyRun], Iterable[ApplyStep]]
STAGES: tuple[Stage, ...] = (
    definition_steps,
    option_steps,
    disk_steps,
    debt_steps,
    replica_steps,
    ha_steps,
    placement_steps,
)
AFTER_MOVES: tuple[Stage, ...] = (debt_steps, replica_steps, ha_steps)
"""A move may fail with its guest off, or take it to a node that has no replica."""


def run(
    session: Session,
    options: Mapping[str, Any],
    report: Report,
    *,
    speeds: PortSpeeds,
    check: bool = False,
    host_of: HostOf | None = None,
) -> dict[str, Any]:
    """Return the module's result. :raises MobilityError: drift is left; its details are the whole result."""
    wanted, allow, policy = read_wanted(options["wanted"]), allowances(options["allow"]), move_policy(options)
    more = (rule for rule in policy.rules if rule not in wanted.placement)
    wanted = replace(wanted, placement=(*wanted.placement, *more))
    policy = replace(policy, rules=wanted.placement)
    require(read_rights(session), ["apply"], "to see all that is to be repaired")
    seen = _look(session, wanted)
    for_cluster(policy, seen.found.state.guests, seen.found.state.nodes)
    records = Records(session, place=options.get("record"))
    take_over = bool(options.get("take_over"))
    earlier = records.find(KIND)
    records.require_available(earlier, take_over=take_over, discard=take_over)
    before = list(items_of(seen, speeds))
    with contextlib.ExitStack() as exits:
        work = ApplyRun(
            session=session,
            options=options,
            allow=allow,
            policy=policy,
            seen=seen,
            report=report,
            host_of=host_of,
            exits=exits,
        )
        steps = [step for stage in STAGES for step in work.judged(stage(work))]
        estimate = _show_plan(steps, report)
        if not check and earlier is not None:
            # Its record goes at the end, also if it owes nothing.
            work.own()
        if not check and any(step.state == PLANNED for step in steps):
            steps = _carry_out(work)
    after = before if work.seen is seen else list(items_of(work.seen, speeds))
    result = _result(steps, before, after, check) | {
        "estimate": estimate,
        "warnings": list(dict.fromkeys(work.warnings)),
    }
    if check or result["done"]:
        return result
    error = TaskFailed if any(step.state == FAILED for step in steps) else Blocked
    raise error(result["summary"], **result)


def _look(session: Session, wanted: Wanted) -> Comparison:
    seen = session.insist(lambda: look(session, wanted))
    for why in seen.found.hidden.values():
        raise PermissionDenied(f"Not all of the cluster can be seen, so nothing is repaired. {why}")
    return seen


def _carry_out(work: ApplyRun) -> list[ApplyStep]:
    taken: list[ApplyStep] = []

    def take(stage: Stage) -> bool:
        known = {step.what for step in taken if step.state != DONE}
        steps = [step for step in work.judged(stage(work)) if step.what not in known]
        taken.extend(steps)
        due = any(step.state == PLANNED for step in steps)
        work.take(steps)
        if due:
            work.seen = _look(work.session, work.seen.wanted)
        return due

    await_moves(work)
    work.seen = _look(work.session, work.seen.wanted)
    moved = [take(stage) for stage in STAGES][-1]
    for stage in AFTER_MOVES if moved else ():
        take(stage)
    return taken


def _show_plan(steps: Sequence[ApplyStep], report: Report) -> dict[str, int]:
    """Return the estimate for the steps that may be taken."""
    planned = [step for step in steps if step.state == PLANNED]
    estimate = {
        "bytes": sum(step.bytes for step in planned),
        "duration_s": round(sum(step.seconds for step in planned)),
    }
    if steps:
        report.say(f"{len(planned)} of {count(len(steps), 'step')} can be taken{_effort(**estimate)}")
    for step in steps:
        note = {NOT_ALLOWED: f"  (needs allow={','.join(step.as_dict()['needs'])})", IMPOSSIBLE: f"  ({step.why})"}
        effort = _effort(step.bytes, step.seconds) if step.state == PLANNED else note[step.state]
        report.say(
            f"  {step.area:<9}  {step.state:<11}  {step.what}{effort}", None if step.state == PLANNED else "yellow"
        )
    return estimate


def _effort(bytes: int, duration_s: float) -> str:
    parts = [f"about {gib(bytes)} to copy"] if bytes else []
    parts += [f"about {duration(duration_s)}"] if duration_s >= 1 else []
    return f": {', '.join(parts)}" if parts else ""


def _result(steps: Sequence[ApplyStep], before: Sequence[Item], after: list[Item], check: bool) -> dict[str, Any]:
    left = verdict(after)
    stuck = [step for step in steps if step.state not in (DONE, PLANNED)]
    still = set() if check else {(item.area, item.subject) for item in after if item.state != OK}
    repaired = [item for item in before if item.state == DRIFTED and (item.area, item.subject) not in still]
    return {
        **left,
        "changed": any(step.state == (PLANNED if check else DONE) for step in steps),
        "done": left["state"] == OK and not stuck,
        "summary": _summary(steps, left, check),
        "steps": [step.as_dict() for step in steps],
        "diff": {
            "before": "".join(f"{item.area}: {item.subject}: {item.found}\n" for item in repaired),
            "after": "".join(f"{item.area}: {item.subject}: {item.wanted}\n" for item in repaired),
        },
    }


def _summary(steps: Sequence[ApplyStep], left: Mapping[str, Any], check: bool) -> str:
    of = {state: [step for step in steps if step.state == state] for state in (DONE, PLANNED, NOT_ALLOWED)}
    parts = [f"{count(len(of[DONE]), 'step')} done."] if of[DONE] else []
    parts += [f"{count(len(of[PLANNED]), 'step')} would be taken."] if check and of[PLANNED] else []
    if stuck := [step for step in steps if step.state in (FAILED, IMPOSSIBLE)]:
        verb = "Failed" if stuck[0].state == FAILED else "Not possible"
        parts.append(f"{verb}{and_more(len(stuck) - 1)}: {stuck[0].what}. {stuck[0].why}")
    if of[NOT_ALLOWED]:
        needs = ",".join(word for word in ALLOWANCES if any(word in step.needs for step in of[NOT_ALLOWED]))
        parts.append(
            f"For {count(len(of[NOT_ALLOWED]), 'more step' if parts else 'step')}, run this with allow={needs}."
        )
    state = left["summary"] if left["state"] == OK or check else f"The cluster is not as wanted yet. {left['summary']}"
    return " ".join([state, *parts])
