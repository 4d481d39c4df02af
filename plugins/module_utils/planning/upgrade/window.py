# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The maintenance window of one run: how many nodes it starts, and until when."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ...common.errors import Invalid
from ...common.ignoring import ignoring
from ...common.quantity import format_duration, format_short_list, parse_seconds
from ..placement.plan import Step

JUST_PASSED = timedelta(hours=6)
"""A time of day that passed less than this ago means today: a job that starts late must not work all day."""


@dataclass(frozen=True, slots=True)
class WindowForecast:
    """The nodes that a run reaches, those that it leaves for later, and that as text; empty without a limit."""

    reached: list[str]
    later: list[str]
    text: str


@dataclass(frozen=True, slots=True)
class Window:
    """The limits of one run: how many nodes it may start, and until when.

    :ivar max_nodes: the most nodes that the run may start; 0 for no limit.
    :ivar until: the Unix time in the cluster from which no node starts. ``until_text`` has it in words.
    :ivar begins: the Unix time from which a check counts instead of now. ``begins_text`` has it in words.
    """

    max_nodes: int = 0
    until: int | None = None
    until_text: str = ""
    begins: int | None = None
    begins_text: str = ""

    def nodes_left(self, started: int) -> int | None:
        """Return how many more nodes may start; None without a limit."""
        return max(0, self.max_nodes - started) if self.max_nodes else None

    def closed(self, started: int, now: float) -> str:
        """Return why no further node starts, or nothing."""
        if self.nodes_left(started) == 0:
            return f"max_nodes is {self.max_nodes}"
        if self.until is not None and now >= self.until:
            return f"no node starts after {self.until_text} (start_until)"
        return ""

    def forecast(self, steps: Sequence[Step], started: int, now: float) -> WindowForecast:
        """Return which nodes this run is expected to upgrade, and which it leaves for later."""
        reached, why = self.reachable_steps(steps, started, now)
        names = [step.node for step in reached if step.node]
        later = [step.node for step in steps if step.node and not step.skipped and step.node not in names]
        if not why:
            fits = f"{self._started}, all nodes start before {self.until_text}." if self.until and names else ""
            return WindowForecast(names, later, fits)
        took = format_duration(max((step.start + step.seconds + step.work for step in reached), default=0))
        run = "No node is started"
        if names:
            run = f"{self._started}, this run upgrades {', '.join(names)} in about {took}"
        return WindowForecast(names, later, f"{run}: {why}. Left for a later run: {format_short_list(later, 10)}.")

    @property
    def _started(self) -> str:
        """The words that say when the run starts, for the beginning of a sentence."""
        return f"Started at {self.begins_text}" if self.begins_text else "Started now"

    def reachable_steps(self, steps: Iterable[Step], started: int, now: float) -> tuple[list[Step], str]:
        """Return the steps that would start by the estimates of the plan, and why the others do not."""
        now = now if self.begins is None else self.begins
        reached: list[Step] = []
        starts: dict[int, float] = {}
        for step in steps:
            if step.node and not step.skipped:
                round_start = starts.setdefault(step.round, step.start)
                if why := self.closed(started + len(reached), now + round_start):
                    return reached, why
                reached.append(step)
        return reached, ""


def parse_window(max_nodes: int, start_until: str, now: datetime, check_from: str = "") -> Window:
    """Return the maintenance window that the options describe.

    :param now: the present time, in the time zone of the cluster.
    :raises Invalid: a time cannot be understood.
    """
    window, begins = Window(max_nodes), now
    if check_from.strip():
        begins = _parse_time_option("check_from", check_from.strip(), now, passed=timedelta())
        window = replace(window, begins=int(begins.timestamp()), begins_text=_format_time(begins))
    if start_until.strip():
        end = _parse_time_option("start_until", start_until.strip(), begins, JUST_PASSED)
        window = replace(window, until=int(end.timestamp()), until_text=_format_time(end))
    return window


def _format_time(moment: datetime) -> str:
    return f"{moment:%Y-%m-%d %H:%M} {moment.tzname()}"


def _parse_time_option(option: str, text: str, now: datetime, passed: timedelta) -> datetime:
    """Parse an option that is a time of day, a date and time, or a duration.

    :param passed: how long ago a time of day may be, and still be today's.
    :raises Invalid: the text is none of these.
    """
    with ignoring(ValueError, OverflowError, OSError):
        moment = _parse_time(text, now, passed)
        moment.timestamp()
        return moment
    raise Invalid(
        f"{option} is {text}. Give a time of day (05:30, in quotes in YAML), a date and time (2027-03-01T05:30) or"
        " a duration with its unit (4h)."
    )


def _parse_time(text: str, now: datetime, passed: timedelta) -> datetime:
    """Return the time that a time of day, an ISO date and time, or a duration from ``now`` means."""
    if clock := re.fullmatch(r"(\d\d?):(\d\d)(?::(\d\d))?", text):
        earliest = now - passed
        end = earliest.replace(hour=int(clock[1]), minute=int(clock[2]), second=int(clock[3] or 0))
        return end if end > earliest else end + timedelta(days=1)
    if re.match(r"\d{4}-\d\d-\d\d[T ]\d", text):
        end = datetime.fromisoformat(text.replace("Z", "+00:00"))
        return end if end.tzinfo else end.replace(tzinfo=now.tzinfo)
    if not text[-1].isalpha():
        # YAML reads 22:30 without quotes as the number 1350.
        raise ValueError(text)
    return datetime.fromtimestamp(now.timestamp() + parse_seconds(text), now.tzinfo)
