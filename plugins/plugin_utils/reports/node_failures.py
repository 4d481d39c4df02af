# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Can any node fail? One row per node, for the terminal and the report."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...module_utils.model.quantity import count, duration

HEADS = ("If it fails", "Start on", "By hand", "Do not start", "Work lost")
MOST = 6
"""Nodes that are named on which guests of another would start; more are counted."""
_MISSING = {"cannot_start": "cannot", "no_room": "no room", "unknown": "unknown"}


def answer(failures: Sequence[Mapping[str, Any]]) -> str:
    """Return the result in one sentence; empty if no node was judged."""
    if not failures:
        return ""
    bad = [row["node"] for row in failures if _mood(row) != "good"]
    if not bad:
        return "Any node can fail: all running guests start again on others."
    return f"Not every guest is known to start again if {' or '.join(bad[:5])}{' …' if bad[5:] else ''} fails."


def table(failures: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return the ``cells`` of each node by their headings, with its ``mood``."""
    return [{"cells": dict(zip(HEADS, _cells(row), strict=True)), "mood": _mood(row)} for row in failures]


def lines(failures: Sequence[Mapping[str, Any]]) -> Iterator[tuple[str, str | None]]:
    """Return the table as lines with their colours."""
    if not failures:
        return
    yield "", None
    yield answer(failures), None
    rows = table(failures)
    widths = [max(len(head), *(len(row["cells"][head]) for row in rows)) for head in HEADS]
    colours = {"block": "red", "warn": "yellow"}
    for cells, mood in [(HEADS, ""), *((row["cells"].values(), row["mood"]) for row in rows)]:
        text = "  ".join(f"{cell:<{width}}" for cell, width in zip(cells, widths, strict=True))
        yield f" {text}".rstrip(), colours.get(mood)


def _mood(row: Mapping[str, Any]) -> str:
    if row["cannot_start"]:
        return "block"
    return "warn" if row["no_room"] or row["unknown"] or (row["quorate"] is None and row["guests"]) else "good"


def _cells(row: Mapping[str, Any]) -> Iterator[str]:
    yield row["node"]
    if not row["guests"]:
        yield from ("no running guests", "", "", "")
        return
    if row["quorate"] is False:
        yield from ("no quorum, so nothing can start", "", count(len(row["guests"]), "guest"), "")
        return
    targets = Counter(guest["target"] for guest in row["guests"] if guest["state"] == "starts")
    places = ", ".join(f"{number} on {node}" for node, number in sorted(targets.items()))
    if len(targets) > MOST:
        places = count(len(targets), "node")
    yield (places or "–") + (" (with a QDevice)" if row["quorate"] is None and places else "")
    yield str(row["by_hand"] or "")
    yield ", ".join(f"{row[key]} {word}" for key, word in _MISSING.items() if row[key])
    # What cannot start can be lost as a whole, so "none" would be wrong beside it.
    nothing = "none" if targets and not row["cannot_start"] else ""
    yield f"up to {duration(row['loss_s'])}" if row["loss_s"] else nothing
