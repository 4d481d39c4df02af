# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Quantities: durations and rates as people type them, as plain numbers; sizes and counts in words."""

from __future__ import annotations

import re
from collections.abc import Sequence
from math import isfinite, nan
from typing import Any

from .propstring import size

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


def count(number: int, word: str) -> str:
    """Return ``1 guest`` or ``3 guests``."""
    return f"{number} {word}{'' if number == 1 else 's'}"


def few(names: Sequence[str], most: int = 5) -> str:
    """Return ``pve1, pve2 and 3 more``."""
    shown = ", ".join(names[:most])
    return shown if len(names) <= most else f"{shown} and {len(names) - most} more"


def several(sentences: Sequence[str], most: int = 3) -> str:
    """Return ``no space; no CPU; no bridge; and 2 more``."""
    more = [f"and {len(sentences) - most} more"] if len(sentences) > most else []
    return "; ".join([*sentences[:most], *more])


def joined(names: Sequence[str]) -> str:
    """Return ``a, b and c``."""
    *others, last = names
    return f"{', '.join(others)} and {last}" if others else last


def and_more(more: int) -> str:
    """Return what follows the first of several: `` (and 2 more)``, or nothing."""
    return f" (and {more} more)" if more > 0 else ""


def are(things: Sequence[Any], one: str = "is", several: str = "are") -> str:
    """Return the verb for one thing or several."""
    return one if len(things) == 1 else several


def duration(seconds: float) -> str:
    """Return ``9 min 12 s``."""
    whole = round(seconds)
    if whole < 60:
        return f"{whole} s"
    minutes, rest = divmod(whole, 60)
    if minutes < 60:
        return f"{minutes} min {rest} s" if minutes < 10 and rest else f"{minutes} min"
    hours, minutes = divmod(minutes, 60)
    return f"{hours} h {minutes} min"


def seconds(value: Any) -> float:
    """Read ``90``, ``15m``, ``1h30m`` or ``1 h 30 min``. :raises ValueError: with a sentence."""
    text = unambiguous(value)
    if text and not _PART.sub("", text):
        text = str(sum(float(number.replace(",", ".")) * _UNITS[unit.lower()] for number, unit in _PART.findall(text)))
    return _number(text, "a duration: give seconds, or for example 90s, 15m or 1h")


def kib(value: Any) -> float:
    """Read KiB/s, or ``100M`` and ``1.5 GiB/s``. :raises ValueError: with a sentence."""
    return _rate(value, 2**10, "KiB/s")


def megabytes(value: Any) -> float:
    """Read MB/s, or ``100M``. :raises ValueError: with a sentence."""
    return _rate(value, 2**20, "MB/s")


def unambiguous(value: Any) -> str:
    """Return a typed quantity as text. :raises ValueError: a separator may be for thousands or for decimals."""
    text = " ".join(str(value).split())
    if found := _THOUSANDS.search(text):
        number = found[0].replace(",", ".")
        readings = (text.replace(found[0], one) for one in (number.replace(".", ""), f"{float(number):g}"))
        raise ValueError(f"{text} is ambiguous: write {' or '.join(readings)}.")
    return text


def _rate(value: Any, unit: int, name: str) -> float:
    text = unambiguous(value)
    if bits := _BITS.fullmatch(text):
        rate = float(bits[1].replace(",", ".")) * 1000 ** " kmg".index(bits[2].lower()) / 8
        text = f"{max(rate / 1024, bool(rate)):.0f}K"
    elif re.search(r"[KMGT]b(?:/s)?$", text):
        raise ValueError(f"{text} is ambiguous: write MB/s for bytes, or Mbit/s for bits.")
    found = size(text) if text[-1:].isalpha() else None
    return _number(text if found is None else found / unit, f"a rate: give {name}, or for example 100M")


def _number(value: Any, wanted: str) -> float:
    """Without a needless decimal point, which the API refuses in some places."""
    try:
        number = float(value)
    except ValueError:
        number = nan
    if not isfinite(number):
        raise ValueError(f"{value} is not {wanted}.")
    return int(number) if number.is_integer() else number


def gib(value: int) -> str:
    """Return a size such as ``12 GiB``; small ones in MiB."""
    if value < 2**30:
        return f"{value / 2**20:.0f} MiB"
    return f"{value / 2**30:.1f} GiB".replace(".0 GiB", " GiB")
