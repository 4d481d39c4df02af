# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks cron schedules. One invalid line makes cron ignore the whole file, with the jobs of all guests."""

from __future__ import annotations

import re
from calendar import monthrange

_MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split()
_DAYS = "sun mon tue wed thu fri sat".split()
_FIELDS: tuple[tuple[str, range, list[str]], ...] = (
    ("minute", range(60), []),
    ("hour", range(24), []),
    ("day of the month", range(1, 32), []),
    ("month", range(1, 13), _MONTHS),
    ("day of the week", range(8), _DAYS),
)
_PART = re.compile(r"(?P<single>\w{1,3})|(?:\*|(?P<first>\w{1,3})-(?P<last>\w{1,3}))(?:/(?P<step>\d{1,3}))?", re.ASCII)
_LEAP_YEAR = 2000


def check_schedule(schedule: str) -> None:
    """Raise ``ValueError`` with the reason if cron would refuse a schedule, or never run it."""
    fields = schedule.lower().split()
    if len(fields) != len(_FIELDS):
        raise ValueError("cron needs five fields")
    values = [_parse_field(text, *field) for text, field in zip(fields, _FIELDS, strict=True)]
    days, months = values[2], values[3]
    if fields[4].startswith("*") and all(min(days) > monthrange(_LEAP_YEAR, month)[1] for month in months):
        raise ValueError("that date does not exist")


def _parse_field(text: str, title: str, allowed: range, names: list[str]) -> set[int]:
    """Parse one field of a cron schedule into the values that it matches."""

    def number(word: str) -> int:
        """Parse a number or a name such as ``mon``, and check its range."""
        if word.isdigit():
            value = int(word)
        elif word in names:
            value = allowed[names.index(word)]
        else:
            value = -1
        if value not in allowed:
            by_name = f" or {names[0]} to {names[-1]}" if names else ""
            raise ValueError(f"the {title} must be {allowed[0]} to {allowed[-1]}{by_name}")
        return value

    found: set[int] = set()
    for part in text.split(","):
        match = _PART.fullmatch(part)
        if match is None or int(match["step"] or 1) == 0:
            raise ValueError(f"'{part}' is not a valid {title}")
        first = number(match["single"] or match["first"] or str(allowed[0]))
        last = number(match["single"] or match["last"] or str(allowed[-1]))
        if first > last:
            raise ValueError(f"the range {part} ends before it starts")
        found.update(range(first, last + 1, int(match["step"] or 1)))
    return found
