# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A comparison on the terminal: what is not in order, each with what is wanted and what was found."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ...module_utils.common.quantity import format_count, format_short_list
from ...module_utils.model.records.record import printable_line
from ...module_utils.work.report import label_of

MOST = 50
_COLOURS = {"drifted": "red", "unknown": "yellow"}


def lines(result: Mapping[str, Any]) -> Iterator[tuple[str, str | None]]:
    """Return lines with their colours."""
    yield f"{result['cluster']['name'] or 'The cluster'}: {result['summary']}", None
    shown = [item for item in result["compared"] if item["state"] in _COLOURS]
    for item in shown[:MOST]:
        yield f" {item['state']}  {item['area']:<9}  {printable_line(item['subject'])}", _COLOURS[item["state"]]
        yield f"     wanted: {printable_line(item['wanted'])}", None
        yield f"     found:  {printable_line(item['found'])}", None
    if shown[MOST:]:
        yield f" … and {len(shown) - MOST} more. A report has all of them: -e report=drift.html", None
    if uncovered := result["uncovered"]:
        yield (
            (
                f" No replication rule covers {format_count(len(uncovered), 'guest')}:"
                f" {format_short_list(list(map(label_of, uncovered)))}"
            ),
            None,
        )
    if result["not_compared"]:
        yield f" Not compared, because no variable is about it: {', '.join(result['not_compared'])}", None
