# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses durations and rates as people type them, and formats sizes, counts and lists."""

from __future__ import annotations

import re
from collections.abc import Sequence
from math import ceil, isfinite, nan
from typing import Any

from .propstring import parse_size

_UNITS = {
    unit: length
    for length, units in (
        (0.001, "ms"),
        (1, "s sec secs second seconds"),
        (60, "m min mins minute minutes"),
        (3600, "h hr hrs hour hours"),
        (86400, "d day days"),
        (604800, "w week weeks"),
    )
    for unit in units.split()
}
# A single M may be a month, or a megabyte in the wrong option.
_PART = re.compile(rf"(?<![\d.,])(\d+(?:[.,]\d+)?) ?(?!M(?![A-Za-z]))((?ai:{'|'.join(_UNITS)}))(?![A-Za-z]) ?")
_BITS = re.compile(r"(\d+(?:[.,]\d+)?) ?([kKmMgG])(?:[bB]it(?:/s)?|bps)")
_THOUSANDS = re.compile(r"(?<![\d.,])[1-9]\d{0,2}(?:,\d{3}|\.000)(?!\d)")


def format_count(number: int, word: str) -> str:
    """Return a number with its noun in singular or plural: ``1 guest`` or ``3 guests``."""
    return f"{number} {word}" if number == 1 else f"{number} {word}s"


def format_short_list(names: Sequence[str], most: int = 5) -> str:
    """Join the first names with commas, and count the rest: ``pve1, pve2 and 3 more``."""
    shown = ", ".join(names[:most])
    return shown if len(names) <= most else f"{shown} and {len(names) - most} more"


def format_short_clauses(sentences: Sequence[str], most: int = 3) -> str:
    """Join the first clauses with semicolons, and count the rest: ``no space; no CPU; and 2 more``."""
    more = [f"and {len(sentences) - most} more"] if len(sentences) > most else []
    return "; ".join([*sentences[:most], *more])


def join_with_and(names: Sequence[str]) -> str:
    """Join names as ``a, b and c``."""
    *others, last = names
    return f"{', '.join(others)} and {last}" if others else last


def and_more(more: int) -> str:
    """Return what follows the first of several: `` (and 2 more)``, or nothing."""
    return f" (and {more} more)" if more > 0 else ""


def singular_or_plural(things: Sequence[Any], one: str = "is", several: str = "are") -> str:
    """Return the verb for one thing or several."""
    return one if len(things) == 1 else several


def format_duration(seconds: float) -> str:
    """Format seconds as text such as ``9 min 12 s``."""
    rounded = round(seconds)
    if rounded < 60:
        return f"{rounded} s"
    minutes, rest = divmod(rounded, 60)
    if minutes < 60:
        return f"{minutes} min {rest} s" if minutes < 10 and rest else f"{minutes} min"
    hours, minutes = divmod(minutes, 60)
    return f"{hours} h {minutes} min"


def parse_seconds(value: Any) -> float:
    """Parse a duration such as ``90``, ``15m``, ``1h30m`` or ``1 h 30 min`` into seconds.

    :raises ValueError: the value is not a duration, or is ambiguous. The message is a sentence for the user.
    """
    text = require_unambiguous(value)
    if text and not _PART.sub("", text):
        text = str(sum(float(number.replace(",", ".")) * _UNITS[unit.lower()] for number, unit in _PART.findall(text)))
    return _parse_number(text, "a duration: give seconds, or for example 90s, 15m or 1h")


def parse_rate_kib(value: Any) -> float:
    """Parse a rate into KiB/s, from a bare number or text such as ``100M`` or ``1.5 GiB/s``.

    :raises ValueError: the value is not a rate, or is ambiguous. The message is a sentence for the user.
    """
    return _parse_rate(value, 2**10, "KiB/s", kilo=1024)


def parse_rate_mb(value: Any) -> float:
    """Parse a rate into MB/s, from a bare number or text such as ``100M``.

    :raises ValueError: the value is not a rate, or is ambiguous. The message is a sentence for the user.
    """
    return _parse_rate(value, 10**6, "MB/s", kilo=1000)


def require_unambiguous(value: Any) -> str:
    """Return a typed quantity as text with normalized spaces, unless its number is ambiguous.

    :raises ValueError: a separator may be for thousands or for decimals.
    """
    text = " ".join(str(value).split())
    if found := _THOUSANDS.search(text):
        number = found[0].replace(",", ".")
        readings = (text.replace(found[0], one) for one in (number.replace(".", ""), f"{float(number):g}"))
        raise ValueError(f"{text} is ambiguous: write {' or '.join(readings)}.")
    return text


def _parse_rate(value: Any, unit: int, name: str, *, kilo: int) -> float:
    """Parse a rate in bytes or bits into multiples of ``unit`` bytes a second."""
    text = require_unambiguous(value)
    if bits := _BITS.fullmatch(text):
        rate = float(bits[1].replace(",", ".")) * 1000 ** " kmg".index(bits[2].lower()) / 8
        # A tiny rate must not be rounded to 0, which means no limit.
        kilobytes = max(rate / kilo, 1) if rate else 0
        text = f"{kilobytes:.0f}K"
    elif re.search(r"[KMGT]b(?:/s)?$", text):
        raise ValueError(f"{text} is ambiguous: write MB/s for bytes, or Mbit/s for bits.")
    found = parse_size(text, 1024 if "i" in text.lower() else kilo) if text[-1:].isalpha() else None
    return _parse_number(text if found is None else found / unit, f"a rate: give {name}, or for example 100M")


def _parse_number(value: Any, wanted: str) -> float:
    """Parse a finite number, and return it as an integer if it is whole.

    The API refuses a needless decimal point in some places.
    """
    try:
        number = float(value)
    except ValueError:
        number = nan
    if not isfinite(number):
        raise ValueError(f"{value} is not {wanted}.")
    return int(number) if number.is_integer() else number


def format_size(value: int) -> str:
    """Format bytes as text such as ``12 GiB``, or in MiB below 1 GiB, or in KiB below 1 MiB."""
    if 0 < value < 2**20:
        return f"{ceil(value / 2**10)} KiB"
    if value < 2**30:
        return f"{value / 2**20:.0f} MiB"
    return f"{value / 2**30:.1f} GiB".replace(".0 GiB", " GiB")
