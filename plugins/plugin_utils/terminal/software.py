# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an upgrade is going to install, on the terminal."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...module_utils.common.grouped import group_by_key
from ...module_utils.common.quantity import format_count, format_short_list
from ...module_utils.model.software.hypervisor import format_versions


def software_lines(software: Mapping[str, Any] | None) -> Iterator[tuple[str, str | None]]:
    """Yield lines and their colours. :param software: the field of a plan."""
    if not software:
        return
    yield "", None
    yield f"To be installed: {summary(software)}", None
    changing = {row["name"] for row in software["parts"] if row["old"] != row["new"]}
    rows = [row for row in software["parts"] if row["name"] in changing]
    width = max(map(len, changing), default=0)
    for row in rows:
        change = f"stays at {row['new']}" if row["old"] == row["new"] else f"{row['old'] or 'none'} → {row['new']}"
        yield f"  {row['name']:{width}}  {change}{_where(software, row['nodes'])}", None
    same = [row for row in software["parts"] if row["name"] not in changing]
    if same:
        texts = [f"{row['name']} {row['new']}{_where(software, row['nodes'])}" for row in same]
        yield f"  Unchanged: {'; '.join(texts)}", None
    held_back = group_by_key(((row["why"], tuple(row["nodes"])), row) for row in software["held_back"])
    for (why, nodes), packages in held_back.items():
        newest = format_versions({row["name"]: row["newest"] for row in packages})
        yield f"  Held back {why}{_where(software, nodes)}: {newest}", "yellow"
    if software["unknown"]:
        yield f"  {unknown(software)}", "yellow"


def summary(software: Mapping[str, Any]) -> str:
    """Return ``14 packages, the versions for goal=9.2``."""
    names = {row["name"] for row in software["packages"] if row["new"]}
    return f"{format_count(len(names), 'package')}, {software['origin']}" if names else str(software["origin"])


def unknown(software: Mapping[str, Any]) -> str:
    return (
        f"The new versions of {format_short_list(software['unknown'], 8)} are unknown: their packages were not checked."
    )


def _where(software: Mapping[str, Any], nodes: Sequence[str]) -> str:
    """Return nothing for what applies to all nodes."""
    return "" if len(nodes) == len(software["nodes"]) else f" on {format_short_list(nodes)}"
