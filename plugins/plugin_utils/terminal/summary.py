# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an upgrade has done, on the terminal: a row for each node, and one for each guest that was down."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ...module_utils.api.rehearsal import is_rehearsal
from ...module_utils.common.propstring import natural_sort_key
from ...module_utils.common.quantity import format_count, format_duration, format_short_list
from ...module_utils.work.report import label_of
from .columns import WIDTH, fit, is_unbroken, table, table_with_reasons
from .guests import ROWS_WITH_DOWNTIME

_PLUS_BOOT = "+ boot"
_PHASES = ("drain", "upgrade", "reboot", "checks", "home")
_NODE_HEADS = ("Node", "Result", "Version", "Packages", "Migrations", *(phase.capitalize() for phase in _PHASES))


def summary_lines(report: Mapping[str, Any]) -> Iterator[str]:
    if report["nodes"]:
        yield ""
        for lines in table(_node_rows(report), WIDTH):
            yield from lines
        yield from _homing_lines(report)
    # A rehearsal prints its own table of downtimes.
    if not is_rehearsal() and (guests := list(_guest_rows(report))):
        yield ""
        for lines in table_with_reasons([("Guest", "Downtime", "How", ""), *guests], WIDTH):
            yield from lines
        if report["boot_not_seen"]:
            yield f"  {_PLUS_BOOT}: the end of its boot could not be seen, and is not counted."


def _node_rows(report: Mapping[str, Any]) -> list[tuple[str, ...]]:
    """Return the heading and a row for each node. On a narrow terminal, the total time replaces the phases."""
    rows = [_NODE_HEADS, *map(_node_cells, report["nodes"])]
    if is_unbroken(rows, WIDTH):
        return rows
    totals = ["Time", *(format_duration(row["seconds"]) for row in report["nodes"])]
    return [(*cells[: -len(_PHASES)], total) for cells, total in zip(rows, totals, strict=True)]


def _homing_lines(report: Mapping[str, Any]) -> Iterator[str]:
    """Yield the nodes that the rows "guests migrated back" stand for, which would make the table too wide."""
    targets: set[str] = set()
    for row in report["nodes"]:
        if "homing " in row["name"]:
            targets.update(move["target"] for move in (*row["moves"], *row["home"]) if move["state"] == "moved")
    if targets:
        names = format_short_list(sorted(targets, key=natural_sort_key))
        yield from fit(f"  Guests migrated back to {names}.", WIDTH)


def node_line(row: Mapping[str, Any]) -> str:
    """Return the row of one node without a table, such as ``pve1  done  9.1.4 → 9.2.11  migrations 2  drain 2 min``."""
    name, state, version, *figures = _node_cells(row)
    named = (f"{head.lower()} {cell}" for head, cell in zip(_NODE_HEADS[3:], figures, strict=True) if cell)
    return "  ".join(filter(None, (name, state, version, *named)))


def _node_cells(row: Mapping[str, Any]) -> tuple[str, ...]:
    version = row["before"] if row["after"] in ("", row["before"]) else f"{row['before']} → {row['after']}"
    migrated = sum(move["state"] == "moved" for move in (*row["moves"], *row["home"]))
    times = (format_duration(row["times"][phase]) if phase in row["times"] else "" for phase in _PHASES)
    title = "guests migrated back" if "homing " in row["name"] else row["title"]
    return (title, row["state"], version, str(len(row["packages"]) or ""), str(migrated or ""), *times)


def _guest_rows(report: Mapping[str, Any]) -> Iterator[tuple[str, ...]]:
    """Yield a row for each guest that was down and runs again, the longest downtime first."""
    ways = {"shutdown": set(report["shut_down"]), "restart migration": set(report["restarted"])}
    shutdowns = (guest for node in report["nodes"] for guest in node["stopped"])
    reasons = {label_of(guest): guest["why"] for guest in shutdowns if guest["state"] != "stopped"}
    seconds = {row["guest"]: row["seconds"] for row in report["downtime"]}
    guests = list(dict.fromkeys([*seconds, *reasons]))
    for label in guests[:ROWS_WITH_DOWNTIME]:
        downtime = format_duration(seconds[label]) if seconds.get(label) else "unknown"
        if label in report["boot_not_seen"]:
            downtime += f" {_PLUS_BOOT}"
        how = ", ".join(words for words, labels in ways.items() if label in labels)
        yield label, downtime, how, reasons.get(label, "")
    if len(guests) > ROWS_WITH_DOWNTIME:
        yield f"… and {len(guests) - ROWS_WITH_DOWNTIME} more", "", "", ""
    if len(seconds) > 1:
        yield format_count(len(guests), "guest"), format_duration(report["totals"]["downtime_s"]), "in total", ""
