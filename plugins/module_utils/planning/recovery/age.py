# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a copy is too old to be started without a question."""

from __future__ import annotations

from collections.abc import Mapping

from ...common.quantity import format_duration
from ...model.replication.schedule import DAY, longest_gap
from ..replication.freshness import MISSED_RUNS

SLACK_S = 1800
"""Seconds by which a copy may be older than another one, or than its schedule and some missed runs explain."""


def why_too_old(node: str, times: Mapping[str, int], schedule: str, died_at: int | None) -> str:
    """Return why the copy on a node is too old to start without asking; empty if it is recent enough.

    :param times: the Unix time of each of the guest's copies, by node.
    :param schedule: the schedule of the replication job to ``node``.
    """
    newest = max(times, key=lambda name: times[name])
    behind = times[newest] - times[node]
    if behind > SLACK_S:
        return f"the copy on {node} is {_format_age(behind)} older than that on {newest}"
    if died_at is None:
        return ""
    age = died_at - times[node]
    gap = longest_gap(schedule, died_at)
    interval = gap[1] if gap is not None else DAY
    if age > (1 + MISSED_RUNS) * interval + SLACK_S:
        return f"the copy on {node} lacks the last {_format_age(age)}, although its schedule is {schedule}"
    return ""


def _format_age(seconds: int) -> str:
    return f"{round(seconds / DAY)} days" if seconds > 2 * DAY else format_duration(seconds)
