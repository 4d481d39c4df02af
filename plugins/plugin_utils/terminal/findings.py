# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A verdict as a table for the terminal, the worst first."""

from __future__ import annotations

import textwrap
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import zip_longest
from typing import Any

from ...module_utils.model.quantity import duration
from ..reports import node_failures
from .plan import move_lines
from .progress import size

ROWS = 40
"""Findings that are shown; the rest is counted by id, and is in the result and the report."""

_COLOUR = {"block": "red", "warn": "yellow", "info": None}


def lines(result: Mapping[str, Any], width: int) -> Iterator[tuple[str, str | None]]:
    """Lines and their colours (None: the terminal's own), from a result of ``preflight``."""
    yield _head(result, width), None
    yield from move_lines(result["plan"]["moves"] if "plan" in result else ())
    yield from node_failures.lines(result["node_failures"])
    findings: Sequence[Mapping[str, Any]] = result["findings"]
    if not findings:
        return
    yield "", None
    shown = findings[:ROWS]
    subjects = [subject(row, result["names"]) for row in shown]
    first = min(max(map(len, subjects), default=0), 28)
    second = max(len(row["id"]) for row in shown)
    room = max(width - first - second - 14, 40)
    left = room * 3 // 5
    for row, name in zip(shown, subjects, strict=True):
        yield from _row(row, name, (6, first, second, left, room - left))
    if len(findings) > ROWS:
        rest = Counter(row["id"] for row in findings[ROWS:])
        counted = ", ".join(f"{name} {count}" for name, count in rest.most_common())
        yield f" … and {len(findings) - ROWS} more: {counted}", None


def subject(row: Mapping[str, Any], names: Mapping[str, str]) -> str:
    """Return what a finding is about: the guest by number and name, else the node, else the storage."""
    if row.get("guest") is not None:
        return names.get(str(row["guest"]), str(row["guest"]))
    return str(row.get("node") or row.get("storage") or "cluster")


def moving(result: Mapping[str, Any]) -> str:
    """``would move 61 GiB, about 14 min``; empty when nothing would move."""
    estimate = result["estimate"]
    if not estimate["seconds"]:
        return ""
    return f"would move {size(estimate['bytes'])}, about {duration(estimate['seconds'])}"


def counted(result: Mapping[str, Any]) -> str:
    """``2 block, 3 warn``."""
    summary = result["summary"]
    parts = [f"{summary[name]} {name}" for name in ("block", "warn") if summary[name]]
    if summary["accepted"]:
        parts.append(f"{summary['accepted']} accepted")
    return ", ".join(parts) or "no problems found"


def _head(result: Mapping[str, Any], width: int) -> str:
    text = f"{result['title']}, {counted(result)}"
    more = moving(result)
    return f"{text}{more:>{max(width - len(text), len(more) + 3)}}" if more else text


def _row(row: Mapping[str, Any], name: str, widths: Sequence[int]) -> Iterator[tuple[str, str | None]]:
    """Return the lines of a finding, each text wrapped within its column."""
    severity = "accept" if row.get("accepted") else row["severity"]
    word = severity.upper() if severity == "block" else severity
    texts = (word, name, row["id"], row["message"], row["remedy"])
    columns = [textwrap.wrap(text, width) for text, width in zip(texts, widths, strict=True)]
    for cells in zip_longest(*columns, fillvalue=""):
        text = "  ".join(f"{cell:<{width}}" for cell, width in zip(cells, widths, strict=True))
        yield f" {text}".rstrip(), _COLOUR.get(severity)
