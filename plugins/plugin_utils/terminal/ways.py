# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The way that a plan has for each guest that does not simply move live, and what that costs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ...module_utils.common.grouped import group_by_key
from ...module_utils.common.quantity import format_count, format_duration, format_short_list, singular_or_plural

Row = Mapping[str, Any]


def steps_of(move: Row) -> list[str]:
    """Return what a migration changes about its guest, such as ``ejects the ISO virtio-win.iso``."""
    found = []
    if isos := [volid.rpartition("/")[2] for volid in move.get("discs", {}).values()]:
        found.append(f"ejects the {singular_or_plural(isos, 'ISO', 'ISOs')} {', '.join(isos)}")
    if storages := [f"{source} → {to}" for source, to in move.get("storage_map", {}).items()]:
        found.append(", ".join(storages) + (" (the same pool)" if move["same_pool"] else ""))
    return found


def way_of(move: Row, *details: str) -> str:
    """Return how a guest migrates, and why if it is a VM that restarts."""
    why = f": {move['why_restart']}" if move.get("why_restart") else ""
    return mode_of(move, *details) + why


def mode_of(move: Row, *details: str) -> str:
    """Return how a guest migrates, such as ``live, tank → zfs2 (the same pool)`` or ``restart migration``."""
    mode = {"online": "live", "restart": "restart migration", "offline": "offline"}[move["mode"]]
    return ", ".join([mode, *steps_of(move), *details])


def is_noteworthy(move: Row) -> bool:
    """Return whether a move takes its guest down, or changes it."""
    return move["mode"] == "restart" or bool(steps_of(move))


def off_for(row: Row) -> str:
    """Return the planned downtime of a move, or of a guest that stays."""
    return f"down for about {rounded(downtime_of(row))}"


def downtime_of(row: Row) -> float:
    """Plans before 1.5.0 only know for how long a guest is off."""
    return float(row.get("downtime") or row.get("outage") or 0)


def price_of(moves: Iterable[Row], stays: Iterable[Row]) -> str:
    """Return ``Downtime: 2 guests, about 5 min in total.``; empty if no guest goes down."""
    stopped = [stay for stay in stays if stay["fate"] == "stop"]
    timed = [row for row in (*moves, *stopped) if row.get("outage")]
    parts = []
    if timed:
        guests = format_count(len({row["guest"] for row in timed}), "guest")
        parts.append(f"{guests}, about {rounded(sum(map(downtime_of, timed)))} in total, with shutdown and boot")
    if until_return := [stay for stay in stopped if not stay.get("outage")]:
        parts.append(f"{format_count(len(until_return), 'guest')} until the node is back")
    return f"Downtime: {', and '.join(parts)}.{_assumptions(timed)}" if parts else ""


def _assumptions(rows: Iterable[Row]) -> str:
    """Return a sentence on the guests whose own times are not known."""
    by_kind = group_by_key((" and ".join(row["assumed"]), guest_label(row)) for row in rows if row.get("assumed"))
    parts = [f"the {what} of {format_short_list(list(dict.fromkeys(labels)))}" for what, labels in by_kind.items()]
    return f" Usual times are assumed for {'; '.join(parts)}." if parts else ""


def pending_lines(rows: Iterable[Row]) -> list[str]:
    """Return a line for each guest of these moves and stays whose restart applies pending changes."""
    keys = {guest_label(row): row["pending"] for row in rows if row.get("pending")}
    return [f"{label}  its restart applies pending changes: {', '.join(names)}" for label, names in keys.items()]


def ha_lines(rows: Sequence[Row]) -> Iterator[str]:
    """Yield when HA kills the guests of these moves and stays, and how those with a preferred node leave."""
    by_limit = group_by_key((row["killed_after"], guest_label(row)) for row in rows if row.get("killed_after"))
    parts = []
    for limit, labels in sorted(by_limit.items()):
        parts.append(f"{format_short_list(list(dict.fromkeys(labels)))} after {format_duration(limit)}")
    if parts:
        yield f"HA kills a guest that has not shut down in time: {'; '.join(parts)}."
    if ignored := [guest_label(row) for row in rows if row.get("unprotected")]:
        yield f"HA does not protect a guest that stays while its node is upgraded: {format_short_list(ignored)}."
    if any(row.get("how") == "maintenance" for row in rows):
        yield "In maintenance mode, HA chooses the targets. They may differ from those shown."
    if steered := [guest_label(row) for row in rows if row.get("steered")]:
        yield f"Failback is off while these are away from their preferred node: {format_short_list(steered)}."


def guest_label(row: Row) -> str:
    return f"{row['guest']} {row['name']}".rstrip()


def rounded(seconds: float) -> str:
    unit = 60 if seconds >= 180 else 10
    return format_duration(max(unit, round(seconds / unit) * unit))
