# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Warns before the first write if work is expected to take longer than its task may."""

from __future__ import annotations

from ..api.session import Session
from ..common.quantity import format_count, format_duration
from ..model.state import ClusterState
from ..planning.placement.plan import Plan, Step
from ..planning.placement.plan_findings import limit_of_plan
from ..planning.placement.policy import Policy
from ..work.report import Report
from .time_limit import TimeLimit


def warn_of_overrun(
    session: Session, report: Report, what: str, seconds: float, timeout: TimeLimit, limit: str, *, off_s: float = 0.0
) -> None:
    """Print the warning, and keep it for the result, also for that of a failure.

    :param what: the work, as the subject of a sentence.
    :param timeout: the time of the task. If that grows with the work, only a limit or a downtime is worth a warning.
    :param limit: words for the bandwidth limit that sets the rate; empty if none does.
    :param off_s: the downtime of a guest for whose start the task waits, whatever its timeout.
    """
    if not timeout.base_s or seconds <= timeout.base_s or (timeout.grows and not limit and not off_s):
        return
    rate = f" at {limit}" if limit else ""
    remedy = "Raise timeout, or that limit." if limit else "Raise timeout."
    expected, allowed = format_duration(seconds), format_duration(timeout.base_s)
    warning = f"{what} may take {expected}{rate}"
    if off_s:
        warning += f", with a downtime of {format_duration(off_s)}. The task waits until the guest runs again."
    elif timeout.grows:
        warning += ". The task waits for that."
    else:
        warning += f", but the task only waits {allowed}. {remedy}"
    report.say(f"  Warning: {warning}", "yellow")
    session.written.warnings.append(warning)


def warn_of_long_step(
    session: Session, report: Report, plan: Plan, step: Step, state: ClusterState, policy: Policy, timeout: TimeLimit
) -> None:
    """Warn if the migrations of a step of a plan are expected to outlast the task."""
    moves = plan.moves_of(step)
    if moves:
        what = f"Migrating {format_count(len(moves), 'guest')}"
        warn_of_overrun(session, report, what, step.seconds, timeout, limit_of_plan(plan, state, policy))
