# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``apply``: repairs drift stage by stage. Each stage is planned from the cluster as the one before has left it."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...api.errors import Blocked, PermissionDenied, TaskFailed
from ...api.session import Session
from ...checks.judge import disk_kinds, move_kinds
from ...checks.links import PortSpeeds
from ...common.quantity import and_more, format_count, format_duration, format_size
from ...model.verdicts.final_state import describe_failed_guests
from ...planning.drift.found import DRIFTED, OK, Item
from ...work.record import Records
from ...work.report import Report
from ..common_options import parse_accept
from ..guest.closing import close_run
from ..move.policy import parse_move_policy, resolve_placement
from ..rights import read_rights, require_privileges
from ..time_limit import DEFAULT_TIMEOUT_S
from . import consent
from .compare import cluster_row, compared_items, verdict, warnings_about
from .debts import KIND
from .ha_replicas import steps_for_new_replicas
from .placement import await_moves
from .plan import make_plan, plan_id
from .resolve import Comparison, read_comparison
from .run import ALLOWANCES, DONE, FAILED, IMPOSSIBLE, NOT_ALLOWED, PLANNED, ApplyRun, ApplyStep, parse_allow
from .wanted import Wanted, read_wanted

Confirm = Callable[[str], bool]
"""A function that asks a question, and returns whether somebody was there to ask. It raises ``Invalid`` on a no."""


def run(
    session: Session,
    options: Mapping[str, Any],
    report: Report,
    *,
    speeds: PortSpeeds,
    check: bool = False,
    confirm: Confirm | None = None,
    how_to_allow: str = "",
) -> dict[str, Any]:
    """Plan and repair the drift of the cluster, and return the result of ``apply``.

    :param how_to_allow: what the plan advises instead of ``allow``, for a role that has no such option.
    :raises MobilityError: drift is left; the details of the error are the whole result.
    """
    wanted = read_wanted(options["wanted"])
    allow = parse_allow(options["allow"])
    accept = parse_accept(options, [*move_kinds(), *disk_kinds()])
    options = {**options, "accept": sorted(accept.intersection(move_kinds()))}
    if options.get("timeout") is None:
        options = {**options, "timeout": DEFAULT_TIMEOUT_S, "has_default_timeout": True}
    policy = parse_move_policy(options)
    more = (rule for rule in policy.rules if rule not in wanted.placement)
    wanted = replace(wanted, placement=(*wanted.placement, *more))
    require_privileges(read_rights(session), ["apply"], "to see all that is to be repaired")
    seen = _compare_completely(session, wanted)
    consent.refuse_empty_rules(seen)
    consent.refuse_contradictions(seen)
    policy = replace(policy, rules=seen.placement_rules)
    resolve_placement(policy, seen.found.state.guests, seen.found.state.nodes)
    records = Records(session, place=options.get("record"))
    take_over = bool(options.get("take_over"))
    earlier = records.find(KIND)
    records.require_available(earlier, take_over=take_over, discard=take_over)
    with contextlib.ExitStack() as exits:
        work = ApplyRun(
            session=session,
            options=options,
            accept=accept,
            policy=policy,
            seen=seen,
            report=report,
            exits=exits,
        )
        if not check and await_moves(work):
            work.seen = _compare_completely(session, wanted)
        before = after = list(compared_items(work.seen, speeds))
        steps, plan = _plan_steps(work, allow)
        estimate = _show_plan(work, steps, plan, how_to_allow)
        if not check:
            steps = _confirm_steps(work, steps, plan, confirm)
            if earlier is not None:
                # The record of the earlier run is removed at the end, also if it owes nothing.
                work.require_lease()
            if _carry_out(work, steps):
                end = _compare_completely(session, wanted)
                if late := steps_for_new_replicas(work, end, steps):
                    steps = [*steps, *late]
                    _carry_out(work, late)
                    end = _compare_completely(session, wanted)
                after = list(compared_items(end, speeds))
    # Later steps may have taken hours since a guest was moved.
    ends, notes = close_run(session, work.moved.values())
    work.warnings += [*(f"{end.sentence}." for end in ends.values() if end.sentence), *notes]
    foreseen = [text for step in steps if step.state != IMPOSSIBLE for text in step.warnings]
    result = _result(steps, before, after, allow, check) | {
        "cluster": cluster_row(seen),
        "plan_id": plan,
        "estimate": estimate,
        "warnings": list(dict.fromkeys([*warnings_about(seen), *foreseen, *work.warnings])),
    }
    if check and any(not step.why for step in steps):
        result["summary"] += f" Plan {plan}."
    if failure := describe_failed_guests(ends.values()):
        result |= {"done": False, "summary": f"{failure} {result['summary']}"}
    if check or result["done"]:
        return result
    error = TaskFailed if failure or any(step.state == FAILED for step in steps) else Blocked
    raise error(result["summary"], **result)


def _compare_completely(session: Session, wanted: Wanted) -> Comparison:
    """Compare the cluster with what is wanted, and refuse if a part of it is hidden."""
    seen = session.retry(lambda: read_comparison(session, wanted))
    if seen.found.hidden:
        why = next(iter(seen.found.hidden.values()))
        raise PermissionDenied(f"Not all of the cluster can be seen, so nothing is repaired. {why}")
    return seen


def _plan_steps(work: ApplyRun, allow: frozenset[str]) -> tuple[list[ApplyStep], str]:
    """Plan the steps, mark those that cannot or may not be taken, and return them with the plan's ID."""
    steps = make_plan(work)
    consent.judge_steps(steps, allow)
    return steps, plan_id(work.seen.found.state, steps)


def _confirm_steps(work: ApplyRun, steps: list[ApplyStep], plan: str, confirm: Confirm | None) -> list[ApplyStep]:
    """Require the user's consent where it is needed, and return the steps to take.

    :raises MobilityError: the user has not agreed to the steps.
    """
    reviewed = str(work.options.get("plan") or "").strip().lower()
    consent.require_reviewed(work.seen, steps, plan, reviewed)
    if reviewed or confirm is None or not consent.has_destructive_step(steps):
        return steps
    if not confirm(f"Carry out the plan {plan} on {work.seen.found.state.name or work.session.host}?"):
        return steps
    # The answer may have taken hours.
    work.seen = _compare_completely(work.session, work.seen.wanted)
    steps, now = _plan_steps(work, parse_allow(work.options["allow"]))
    consent.require_reviewed(work.seen, steps, now, plan)
    return steps


def _carry_out(work: ApplyRun, steps: Sequence[ApplyStep]) -> bool:
    """Take the planned steps, and return whether there were any."""
    planned = [step for step in steps if step.state == PLANNED]
    for step in planned:
        work.take(step)
    return bool(planned)


def _show_plan(work: ApplyRun, steps: Sequence[ApplyStep], plan: str, how_to_allow: str) -> dict[str, int]:
    """Print the plan, and return the estimate for the steps that may be taken."""
    planned = [step for step in steps if step.state == PLANNED]
    estimate = {
        "bytes": sum(step.bytes for step in planned),
        "duration_s": round(sum(step.seconds for step in planned)),
    }
    if steps:
        effort = _format_effort(**estimate)
        work.say(f"Plan {plan}: {len(planned)} of {format_count(len(steps), 'step')} can be taken{effort}")
    for step in steps:
        _show_step(work, step, how_to_allow)
    if why := consent.why_id_is_needed(work.seen, [step for step in steps if not step.why]):
        work.say(f"  {why}, which needs plan={plan}.", "yellow")
    return estimate


def _show_step(work: ApplyRun, step: ApplyStep, how_to_allow: str) -> None:
    needs = how_to_allow or f"allow={','.join(step.as_dict()['needs'])}"
    notes = {
        PLANNED: _format_effort(step.bytes, step.seconds, step.downtime_s),
        NOT_ALLOWED: f"  (needs {needs})",
        IMPOSSIBLE: f"  ({step.why})",
    }
    text = f"  {step.area:<9}  {step.state:<11}  {step.what}{notes[step.state]}"
    work.say(text, None if step.state == PLANNED else "yellow")
    if step.state != IMPOSSIBLE:
        for warning in step.warnings:
            work.say(f"      Warning: {warning}", "yellow")


def _format_effort(bytes: int, duration_s: float, downtime_s: float = 0.0) -> str:
    """Return a suffix with the bytes to copy, the duration and the downtime; empty if all are negligible."""
    parts = []
    if bytes:
        parts.append(f"about {format_size(bytes)} to copy")
    if duration_s >= 1:
        parts.append(f"about {format_duration(duration_s)}")
    if downtime_s:
        parts.append(f"down for about {format_duration(downtime_s)}")
    return f": {', '.join(parts)}" if parts else ""


def _result(
    steps: Sequence[ApplyStep], before: Sequence[Item], after: list[Item], allow: frozenset[str], check: bool
) -> dict[str, Any]:
    """Return the module's result, with the steps, the remaining drift and the diff."""
    left = verdict(after)
    stuck = [step for step in steps if step.state not in (DONE, PLANNED)]
    still_wrong = set() if check else {(item.area, item.subject) for item in after if item.state != OK}
    repaired = [item for item in before if item.state == DRIFTED and (item.area, item.subject) not in still_wrong]
    changing_state = PLANNED if check else DONE
    return {
        **left,
        "changed": any(step.state == changing_state for step in steps),
        "done": left["state"] == OK and not stuck,
        "summary": _summary(steps, left, allow, check),
        "steps": [step.as_dict() for step in steps],
        "diff": {
            "before": "".join(f"{item.area}: {item.subject}: {item.found}\n" for item in repaired),
            "after": "".join(f"{item.area}: {item.subject}: {item.wanted}\n" for item in repaired),
        },
    }


def _summary(steps: Sequence[ApplyStep], left: Mapping[str, Any], allow: frozenset[str], check: bool) -> str:
    """Return sentences on the remaining drift and on the steps done, failed and not allowed."""
    states = (DONE, PLANNED, NOT_ALLOWED, FAILED, IMPOSSIBLE)
    by_state = {state: [step for step in steps if step.state == state] for state in states}
    parts = []
    if by_state[DONE]:
        parts.append(f"{format_count(len(by_state[DONE]), 'step')} done.")
    if check and by_state[PLANNED]:
        parts.append(f"{format_count(len(by_state[PLANNED]), 'step')} would be taken.")
    stuck = [*by_state[FAILED], *by_state[IMPOSSIBLE]]
    if stuck:
        verb = "Failed" if stuck[0].state == FAILED else "Not possible"
        parts.append(f"{verb}{and_more(len(stuck) - 1)}: {stuck[0].what}. {stuck[0].why}")
    if by_state[NOT_ALLOWED]:
        needs = ",".join(word for word in ALLOWANCES if any(word in step.needs for step in by_state[NOT_ALLOWED]))
        noun = "more step" if parts else "step"
        parts.append(f"For {format_count(len(by_state[NOT_ALLOWED]), noun)}, run this with allow={needs}.")
    elif stuck and not stuck[0].needs <= allow:
        parts.append(f"It also needs allow={','.join(stuck[0].as_dict()['needs'])}.")
    state = left["summary"] if left["state"] == OK or check else f"The cluster is not as wanted yet. {left['summary']}"
    return " ".join([state, *parts])
