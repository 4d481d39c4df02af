# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an upgrade has done, on the terminal: a row for each node, and one for each guest that was down."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ...module_utils.common.quantity import format_count, format_duration
from .columns import WIDTH, is_unbroken, table
from .guests import ROWS_WITH_DOWNTIME

_PHASES = ("drain", "upgrade", "reboot", "checks", "home")
_NODE_HEADS = ("Node", "Result", "Version", "Packages", "Migrations", *(phase.capitalize() for phase in _PHASES))


def summary_lines(report: Mapping[str, Any]) -> Iterator[str]:
    tables = (_node_rows(report), [("Guest", "Downtime", "How"), *_guest_rows(report)])
    for rows in tables:
        if len(rows) > 1:
            yield ""
            for lines in table(rows, WIDTH):
                yield from lines


def _node_rows(report: Mapping[str, Any]) -> list[tuple[str, ...]]:
    """Return the heading and a row for each node. On a narrow terminal, the total time replaces the phases."""
    rows = [_NODE_HEADS, *map(_node_cells, report["nodes"])]
    if is_unbroken(rows, WIDTH):
        return rows
    totals = ["Time", *(format_duration(row["seconds"]) for row in report["nodes"])]
    return [(*cells[: -len(_PHASES)], total) for cells, total in zip(rows, totals, strict=True)]


def node_line(row: Mapping[str, Any]) -> str:
    """Return the row of one node without a table, such as ``pve1  done  9.1.4 → 9.2.11  migrations 2  drain 2 min``."""
    name, state, version, *figures = _node_cells(row)
    named = (f"{head.lower()} {cell}" for head, cell in zip(_NODE_HEADS[3:], figures, strict=True) if cell)
    return "  ".join(filter(None, (name, state, version, *named)))


def _node_cells(row: Mapping[str, Any]) -> tuple[str, ...]:
    version = row["before"] if row["after"] in ("", row["before"]) else f"{row['before']} → {row['after']}"
    migrated = sum(move["state"] == "moved" for move in (*row["moves"], *row["home"]))
    times = (format_duration(row["times"][phase]) if phase in row["times"] else "" for phase in _PHASES)
    return (row["title"], row["state"], version, str(len(row["packages"]) or ""), str(migrated or ""), *times)


def _guest_rows(report: Mapping[str, Any]) -> Iterator[tuple[str, ...]]:
    ways = {"shutdown": set(report["shut_down"]), "restart migration": set(report["restarted"])}
    ways["not counting its boot, which could not be seen"] = set(report["boot_not_seen"])
    guests = report["downtime"]
    for row in guests[:ROWS_WITH_DOWNTIME]:
        how = ", ".join(words for words, labels in ways.items() if row["guest"] in labels)
        yield row["guest"], format_duration(row["seconds"]) if row["seconds"] else "unknown", how
    if len(guests) > ROWS_WITH_DOWNTIME:
        yield f"… and {len(guests) - ROWS_WITH_DOWNTIME} more", "", ""
    if len(guests) > 1:
        yield format_count(len(guests), "guest"), format_duration(report["totals"]["downtime_s"]), "in total"
