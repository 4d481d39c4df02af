# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The maintenance window of one run: how many nodes it starts, and until when."""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta

from ...model.errors import Invalid
from ...model.quantity import seconds
from ..placement.plan import Step

JUST_PASSED = timedelta(hours=6)
"""A time of day that passed less than this ago is not tomorrow's: a job that starts late must not work all day."""


@dataclass(frozen=True, slots=True)
class Window:
    """:ivar max_nodes: 0 for no limit. :ivar until: Unix time in the cluster, and ``until_text`` for people."""

    max_nodes: int = 0
    until: int | None = None
    until_text: str = ""

    def nodes_left(self, started: int) -> int | None:
        return max(0, self.max_nodes - started) if self.max_nodes else None

    def closed(self, started: int, now: float) -> str:
        """Return why no further node starts, or nothing."""
        if self.nodes_left(started) == 0:
            return f"max_nodes is {self.max_nodes}"
        if self.until is not None and now >= self.until:
            return f"no node starts after {self.until_text} (start_until)"
        return ""

    def reach(self, steps: Iterable[Step], started: int, now: float) -> tuple[list[Step], str]:
        """Return the steps that would start by the estimates of a plan that starts now, and why the others do not."""
        reached: list[Step] = []
        starts: dict[int, float] = {}
        for step in steps:
            if step.node and not step.skipped:
                if why := self.closed(started + len(reached), now + starts.setdefault(step.round, step.start)):
                    return reached, why
                reached.append(step)
        return reached, ""


def read_window(max_nodes: int, start_until: str, now: datetime) -> Window:
    """:param now: in the time zone of the cluster. :raises Invalid: ``start_until`` cannot be understood."""
    text = start_until.strip()
    if not text:
        return Window(max_nodes)
    with suppress(ValueError, OverflowError, OSError):
        end = _moment(text, now)
        return Window(max_nodes, int(end.timestamp()), f"{end:%Y-%m-%d %H:%M} {end.tzname()}")
    raise Invalid(
        f"start_until is {text}. Give a time of day (05:30, in quotes in YAML), a date and time (2027-03-01T05:30) or"
        " a duration with its unit (4h)."
    )


def _moment(text: str, now: datetime) -> datetime:
    if clock := re.fullmatch(r"(\d\d?):(\d\d)(?::(\d\d))?", text):
        earliest = now - JUST_PASSED
        end = earliest.replace(hour=int(clock[1]), minute=int(clock[2]), second=int(clock[3] or 0))
        return end if end > earliest else end + timedelta(days=1)
    if re.match(r"\d{4}-\d\d-\d\d[T ]\d", text):
        end = datetime.fromisoformat(text.replace("Z", "+00:00"))
        return end if end.tzinfo else end.replace(tzinfo=now.tzinfo)
    if not text[-1].isalpha():
        # YAML reads 22:30 without quotes as the number 1350.
        raise ValueError(text)
    return datetime.fromtimestamp(now.timestamp() + seconds(text), now.tzinfo)
