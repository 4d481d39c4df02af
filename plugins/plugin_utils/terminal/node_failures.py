# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Can any node fail? One row per node, for the terminal and the report."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...module_utils.common.propstring import natural_sort_key
from ...module_utils.common.quantity import format_count, format_duration, format_short_list
from .columns import fitted, table_row, wrapped

HEADS = ("If it fails", "Its guests start", "Started by hand", "Stay down", "Work lost")
MOST = 4
"""Nodes that are named on which guests of another would start; more are counted."""
_MISSING = {
    "cannot_start": "cannot start elsewhere",
    "no_room": "for lack of memory",
    "unknown": "not judged",
    "others_hang": "on other nodes (Ceph)",
    "others_unknown": "on other nodes not judged (Ceph)",
}


def answer(failures: Sequence[Mapping[str, Any]]) -> str:
    """Return the result in one sentence; empty if no node was judged."""
    if not failures:
        return ""
    down = [row for row in failures if _down(row)]
    unsure = [row for row in failures if _mood(row) != "good"]
    if not unsure:
        if by_hand := max(row["by_hand"] for row in failures):
            return f"If a node fails, its guests can start on others, but you have to start up to {by_hand} by hand."
        return "Any node can fail: all running guests start again on others."
    names = sorted((row["node"] for row in down or unsure), key=natural_sort_key)
    which = " or ".join(names) if len(names) < 3 else f"one of {len(names)} nodes ({format_short_list(names, 3)})"
    which = "any node" if 1 < len(names) == len(failures) else which
    if not down:
        return f"It is unknown whether all guests would start again if {which} fails."
    most = max(map(_down, down))
    return f"If {which} fails, {'up to ' * (len(down) > 1)}{format_count(most, 'guest')} would stay down."


def table(failures: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return the ``cells`` of each node by their headings, with its ``mood``."""
    failures = sorted(failures, key=lambda row: natural_sort_key(row["node"]))
    return [{"cells": dict(zip(HEADS, _cells(row), strict=True)), "mood": _mood(row)} for row in failures]


def lines(failures: Sequence[Mapping[str, Any]], width: int) -> Iterator[tuple[str, str | None]]:
    """Return the table as lines with their colours."""
    if not failures:
        return
    yield "", None
    for text in wrapped(answer(failures), width):
        yield text, None
    rows = table(failures)
    widths = fitted([max(len(head), *(len(row["cells"][head]) for row in rows)) for head in HEADS], width)
    colours = {"block": "red", "warn": "yellow"}
    for cells, mood in [(HEADS, ""), *((row["cells"].values(), row["mood"]) for row in rows)]:
        for text in table_row(list(cells), widths):
            yield text, colours.get(mood)


def _down(row: Mapping[str, Any]) -> int:
    """Return how many guests would be down, on any node."""
    return int(row["cannot_start"] + row["no_room"] + row["others_hang"])


def _missing(row: Mapping[str, Any]) -> str:
    return ", ".join(f"{row[key]} {word}" for key, word in _MISSING.items() if row[key])


def _mood(row: Mapping[str, Any]) -> str:
    if row["cannot_start"] or row["others_hang"]:
        return "block"
    return "warn" if _missing(row) or (row["quorate"] is None and row["guests"]) else "good"


def _cells(row: Mapping[str, Any]) -> Iterator[str]:
    yield row["node"]
    if not row["guests"]:
        yield from ("no running guests", "", _missing(row), "")
        return
    if row["quorate"] is False:
        yield from ("nowhere: no quorum", "", format_count(len(row["guests"]), "guest"), "")
        return
    targets = Counter(guest["target"] for guest in row["guests"] if guest["state"] == "starts")
    places = ", ".join(f"{targets[node]} on {node}" for node in sorted(targets, key=natural_sort_key))
    if len(targets) > MOST:
        places = f"{targets.total()} on {len(targets)} nodes"
    yield (places or "nowhere") + (" (if there is a QDevice)" if row["quorate"] is None and places else "")
    yield format_count(row["by_hand"], "guest") if row["by_hand"] else ""
    yield _missing(row)
    # What cannot start can be lost as a whole, so "none" would be wrong beside it.
    nothing = "none" if targets and not row["cannot_start"] else ""
    yield f"up to {format_duration(row['loss_s'])}" if row["loss_s"] else nothing
