# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The small notations of configuration files: property strings, sizes, booleans, lists."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

_SIZE = re.compile(r"^(\d{1,30}(?:[.,]\d+)?) ?([KMGTPE]?)(?:i?B)?(?:/s)?$", re.IGNORECASE | re.ASCII)


def properties(text: str, default: str = "") -> dict[str, str]:
    """``volid,size=8G`` → ``{default: volid, size: 8G}``; a part without ``=`` belongs to the key ``default``."""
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


def size(text: str | None) -> int | None:
    """``32G``, ``1.5 TiB`` or ``100MB/s`` → bytes; None when there is none or it cannot be read."""
    match = _SIZE.match((text or "").strip())
    return int(float(match[1].replace(",", ".")) * 1024 ** " KMGTPE".index(match[2].upper() or " ")) if match else None


def truth(value: Any, default: bool = False) -> bool:
    """``1``, ``yes``, ``on`` and ``true``, as Proxmox VE reads booleans."""
    if value is None or value == "":
        return default
    return str(value).strip().lower() in {"1", "yes", "on", "true"}


def words(value: Any) -> tuple[str, ...]:
    """Read a list, or text separated by commas, semicolons or blanks. Sorted, because the order varies."""
    parts = value if isinstance(value, list | tuple) else re.split(r"[,;\s]+", str(value or ""))
    return tuple(sorted(str(part) for part in parts if str(part)))


def natural(name: str) -> list[tuple[int, str]]:
    """Return a key to sort by: ``scsi2`` before ``scsi10``."""
    return [(int(part), "") if part.isdecimal() else (-1, part) for part in re.findall(r"\d+|\D+", name)]


def by_name(pair: tuple[str, Any]) -> list[tuple[int, str]]:
    """Return the :func:`natural` key of a name with a value."""
    return natural(pair[0])


def whole(row: Mapping[str, Any], key: str, default: int = 0) -> int:
    """Read an integer that may be text."""
    value = row.get(key)
    try:
        return int(float(value)) if value not in (None, "") else default
    except (OverflowError, TypeError, ValueError):
        return default
