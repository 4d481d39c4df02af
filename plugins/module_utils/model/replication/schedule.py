# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses, compares and shifts calendar events, and finds their gaps (docs/proxmox-ve.md §6.3).

``[WEEKDAYS] [[YEAR-]MONTH-DAY] [HOUR:MINUTE[:SECOND]] [UTC]``; minutes alone may stand without a colon. The API is the
judge of what is valid; what cannot be read here only equals itself.
"""

from __future__ import annotations

import contextlib
import datetime as dt
import functools
import itertools
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

DEFAULT = "*/15"
DAY = 86400

_DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
_FULL = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_WORDS = {
    "minutely": "*:*",
    "hourly": "*:00",
    "daily": "00:00",
    "weekly": "mon 00:00",
    "monthly": "*-*-1 00:00",
    "quarterly": "*-1,4,7,10-1 00:00",
    "semiannually": "*-1,7-1 00:00",
    "semi-annually": "*-1,7-1 00:00",
    "yearly": "*-1-1 00:00",
    "annually": "*-1-1 00:00",
}
_PART = re.compile(r"^(\*|\d+)(?:\.\.(\d+))?(?:/(\d+))?$")

Values = frozenset[int]


@dataclass(frozen=True, slots=True)
class Event:
    """A parsed calendar event: the values that each part of a time may have.

    Two spellings of one event are equal. ``weekdays`` 0 is Monday. ``years`` empty for every year.
    """

    weekdays: Values = frozenset(range(7))
    years: Values = frozenset()
    months: Values = frozenset(range(1, 13))
    days: Values = frozenset(range(1, 32))
    hours: Values = frozenset(range(24))
    minutes: Values = frozenset({0})
    seconds: Values = frozenset({0})
    utc: bool = False

    @property
    def every_day(self) -> bool:
        return len(self.weekdays) == 7 and not self.years and len(self.months) == 12 and len(self.days) == 31

    @property
    def period(self) -> int:
        """The minutes after which the event repeats within an hour; 60 if hourly or irregular."""
        for step in (1, 2, 3, 4, 5, 6, 10, 12, 15, 20, 30):
            if {(minute + step) % 60 for minute in self.minutes} == self.minutes:
                return step
        return 60

    def shifted(self, by: int) -> Event:
        """Return the event shifted ``by`` minutes later, within the same hours."""
        return replace(self, minutes=frozenset((minute + by) % 60 for minute in self.minutes))

    def shift_from(self, other: Event) -> int | None:
        """Return by how many minutes, less than the period, this event is a shift of another; None if it is none."""
        return next((by for by in range(other.period) if other.shifted(by) == self), None)


@functools.lru_cache(maxsize=4096)
def parse_schedule(text: str) -> Event | None:
    """Parse a calendar event or a keyword such as ``daily``; return None if it cannot be read here."""
    text = " ".join(text.lower().split())
    keyword = text.removesuffix(" utc")
    with contextlib.suppress(ValueError):
        return _parse_event(f"{_WORDS.get(keyword, keyword)}{text[len(keyword) :]}".split())
    return None


def is_same_schedule(one: str | None, other: str | None) -> bool:
    """Return whether two schedules mean the same; a missing one stands for Proxmox VE's default."""
    one, other = (" ".join((text or DEFAULT).lower().split()) for text in (one, other))
    if one == other:
        return True
    event = parse_schedule(one)
    return event is not None and event == parse_schedule(other)


def longest_gap(text: str, start: int) -> tuple[int, int] | None:
    """Return when the longest pause between two runs starts, and its length in seconds.

    The result is None if the schedule cannot be read, or never occurs twice.

    :param start: the Unix time from which to search, by a clock that shows local time as UTC.
    """
    event = parse_schedule(text)
    return None if event is None else _longest_gap_of_event(event, start - start % DAY)


def shortest_gap(text: str) -> int:
    """Return the shortest time between two runs in seconds, at most a day; 60 for an unreadable text."""
    event = parse_schedule(text)
    if event is None:
        return 60
    times = sorted(hour * 3600 + minute * 60 for hour in event.hours for minute in event.minutes)
    return min(later - earlier for earlier, later in itertools.pairwise([*times, times[0] + DAY]))


def format_schedule(event: Event) -> str:
    """Return a short spelling of the event."""
    day = "" if len(event.weekdays) == 7 else ",".join(_DAYS[number] for number in sorted(event.weekdays)) + " "
    if event.years or len(event.months) < 12 or len(event.days) < 31:
        date = (_format_values(event.years, 0), _format_values(event.months, 12), _format_values(event.days, 31))
        day += "-".join(date) + " "
    seconds = "" if event.seconds == {0} else f":{_format_values(event.seconds, 60)}"
    zone = " UTC" if event.utc else ""
    if not day and not seconds and len(event.hours) == 24 and len(event.minutes) > 1:
        return f"{_format_minutes(event)}{zone}"
    return f"{day}{_format_values(event.hours, 24)}:{_format_minutes(event)}{seconds}{zone}"


# ---------------------------------------------------------------- reading


def _parse_event(words: list[str]) -> Event:
    """Read weekdays, date and time, each of which may be missing.

    :raises ValueError: the words are not a valid calendar event.
    """
    found = Event(hours=frozenset({0}), utc=words[-1:] == ["utc"])
    rest = words[:-1] if found.utc else words
    if not rest:
        raise ValueError(words)
    if rest[0][0].isalpha():
        found = replace(found, weekdays=_parse_weekdays(rest[0]))
        rest = rest[1:]
    if rest and "-" in rest[0]:
        *years, months, days = rest[0].split("-")
        if years not in ([], ["*"]):
            found = replace(found, years=_parse_values("-".join(years), 1970, 2199))
        found = replace(found, months=_parse_values(months, 1, 12), days=_parse_values(days, 1, 31))
        rest = rest[1:]
    if rest:
        parts = rest[0].split(":")
        if len(parts) == 1:
            # A number alone is the minute of every hour.
            parts.insert(0, "*")
        hours, minutes, seconds = [*parts, "0"][:3]
        found = replace(found, hours=_parse_values(hours, 0, 23), minutes=_parse_values(minutes, 0, 59))
        found = replace(found, seconds=_parse_values(seconds, 0, 59))
    if len(rest) > 1 or (rest and rest[0].count(":") > 2):
        raise ValueError(words)
    return found


def _parse_weekdays(word: str) -> Values:
    """Parse weekdays such as ``mon..fri,sun`` into numbers, with 0 for Monday."""
    found: set[int] = set()
    for part in word.split(","):
        first, _dots, last = part.partition("..")
        start = _weekday_number(first)
        end = _weekday_number(last or first)
        found |= set(range(start, end + 1)) if end >= start else {*range(start, 7), *range(end + 1)}
    return frozenset(found)


def _weekday_number(name: str) -> int:
    """Return 0 for ``mon`` or ``monday``, and so on.

    :raises ValueError: the name is not that of a weekday.
    """
    names = _DAYS if len(name) == 3 else _FULL
    return names.index(name)


def _parse_values(spec: str, least: int, most: int) -> Values:
    """Return the values of a part such as ``8..18/2,22``.

    :raises ValueError: the part is malformed, or has a value outside ``least`` to ``most``.
    """
    found: set[int] = set()
    for part in spec.split(","):
        match = _PART.match(part)
        if match is None or match[3] == "0":
            raise ValueError(spec)
        start = least if match[1] == "*" else int(match[1])
        if match[2]:
            end = int(match[2])
        elif match[1] == "*" or match[3]:
            end = most
        else:
            end = start
        if start < least or end > most or start > end:
            raise ValueError(spec)
        found |= set(range(start, end + 1, int(match[3] or 1)))
    return frozenset(found)


# ---------------------------------------------------------------- gaps


@functools.lru_cache(maxsize=4096)
def _longest_gap_of_event(event: Event, start: int) -> tuple[int, int] | None:
    """Return the start and the length of the longest pause between two runs after ``start``."""
    times = sorted(
        hour * 3600 + minute * 60 + second
        for hour in event.hours
        for minute in event.minutes
        for second in event.seconds
    )
    gaps = ((later - earlier, earlier) for earlier, later in itertools.pairwise(times))
    # The longest gap between two runs of the same day.
    daily_gap, daily_start = max(gaps, default=(0, 0))
    best: tuple[int, int] | None = None
    last: int | None = None
    for day in _matching_days(event, start):
        if last is not None and (best is None or day + times[0] - last > best[1]):
            best = (last, day + times[0] - last)
        if daily_gap and (best is None or daily_gap > best[1]):
            best = (day + daily_start, daily_gap)
        last = day + times[-1]
    return best


def _matching_days(event: Event, start: int) -> Iterator[int]:
    """Yield the Unix time at the start of each day on which the event occurs.

    It covers 15 days for a daily event, and otherwise as many years as the event needs.
    """
    if event.every_day:
        span = 15
    elif event.years or event.days == {29}:
        span = 366 * 9
    else:
        span = 366 * 2
    first = dt.datetime.fromtimestamp(start, dt.timezone.utc).date()
    for number in range(span):
        day = first + dt.timedelta(days=number)
        if event.years and day.year not in event.years:
            continue
        if day.month in event.months and day.day in event.days and day.weekday() in event.weekdays:
            yield start + number * DAY


# ---------------------------------------------------------------- writing


def _format_minutes(event: Event) -> str:
    """Format the minutes of an event as ``*``, a step such as ``*/15``, or a list."""
    step = event.period
    if step == 1:
        return "*"
    first = min(event.minutes)
    if step < 60 and event.minutes == frozenset(range(first, 60, step)):
        return f"*/{step}" if first == 0 else f"{first}/{step}"
    return _format_values(event.minutes, 60)


def _format_values(values: Iterable[int], all_of_them: int) -> str:
    """Format values as ``*`` if all are present, and otherwise as numbers and ranges.

    Hours, minutes and seconds get two digits.
    """
    numbers = sorted(values)
    if len(numbers) == all_of_them:
        return "*"
    width = 2 if all_of_them in (24, 60) else 1
    parts: list[str] = []
    for number in numbers:
        if parts and int(parts[-1].split("..")[-1]) == number - 1:
            parts[-1] = f"{parts[-1].split('..')[0]}..{number:0{width}d}"
        else:
            parts.append(f"{number:0{width}d}")
    return ",".join(parts)
