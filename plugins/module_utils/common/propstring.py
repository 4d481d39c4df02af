# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The small notations of configuration files: property strings, sizes, booleans, lists."""

from __future__ import annotations

import re
from collections.abc import Mapping
from decimal import Decimal
from typing import Any

_SIZE = re.compile(r"^(\d{1,30}(?:[.,]\d+)?) ?([KMGTPE]?)(?:i?B)?(?:/s)?$", re.IGNORECASE | re.ASCII)


def parse_properties(text: str, default: str = "") -> dict[str, str]:
    """Parse a property string such as ``volid,size=8G`` into a dictionary.

    A part without ``=`` is stored under the key that ``default`` names.
    """
    found: dict[str, str] = {}
    for part in text.split(","):
        key, equals, value = part.partition("=")
        if not part.strip():
            continue
        if equals:
            found[key.strip()] = value.strip()
        else:
            found.setdefault(default, part.strip())
    return found


def parse_size(text: str | None, kilo: int = 1024) -> int | None:
    """Parse ``32G``, ``1.5 TiB`` or ``100MB/s`` into bytes; return None if it is missing or invalid."""
    match = _SIZE.match((text or "").strip())
    if match is None:
        return None
    number = Decimal(match[1].replace(",", "."))
    exponent = " KMGTPE".index(match[2].upper() or " ")
    return int(number * kilo**exponent)


def parse_bool(value: Any, default: bool = False) -> bool:
    """Parse a boolean as Proxmox VE does: ``1``, ``yes``, ``on`` and ``true`` are true."""
    if value is None or value == "":
        return default
    return str(value).strip().lower() in {"1", "yes", "on", "true"}


def parse_list(value: Any) -> tuple[str, ...]:
    """Return the items of a list, or of text separated by commas, semicolons or spaces.

    The items are sorted, because the API returns them in varying order.
    """
    parts = value if isinstance(value, list | tuple) else re.split(r"[,;\s]+", str(value or ""))
    return tuple(sorted(str(part) for part in parts if str(part)))


def natural_sort_key(name: str) -> list[tuple[int, str]]:
    """Return a key to sort by: ``scsi2`` before ``scsi10``."""
    return [(int(part), "") if part.isdecimal() else (-1, part) for part in re.findall(r"\d+|\D+", name)]


def natural_item_key(pair: tuple[str, Any]) -> list[tuple[int, str]]:
    """Return a key that sorts ``(name, value)`` pairs by name in natural order."""
    return natural_sort_key(pair[0])


def parse_int(row: Mapping[str, Any], key: str, default: int = 0) -> int:
    """Return ``row[key]`` as an integer, or the default if it is missing or invalid."""
    value = row.get(key)
    try:
        return int(float(value)) if value not in (None, "") else default
    except (OverflowError, TypeError, ValueError):
        return default
