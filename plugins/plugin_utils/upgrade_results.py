# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the tasks of the role ``rolling_upgrade`` loop over, and what the role returns for each host."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

Row = Mapping[str, Any]


def parts_of_round(listed: Iterable[Row], nodes: Sequence[Row], hooks: Collection[str]) -> list[dict[str, Any]]:
    """Return the parts of a round: one for each hook and node, with the steps before it, and one for the rest.

    :param listed: ``rolling_upgrade_round_steps``.
    :param nodes: ``rolling_upgrade_step`` of each node of the round.
    """
    if not nodes:
        return []
    parts: list[dict[str, Any]] = []
    calls: list[dict[str, str]] = []
    for row in listed:
        if "hook" in row and row["hook"] not in hooks:
            continue
        if "step" in row:
            names = [node["node"] for node in nodes] if row.get("each_node") else [""]
            calls += [{"step": row["step"], "node": name} for name in names]
            continue
        for node in nodes:
            parts.append({"name": row["hook"], "step": node, "calls": calls})
            calls = []
    if calls:
        parts.append({"name": "steps", "calls": calls})
    return parts


def upgraded_nodes(journal: Row) -> dict[str, dict[str, Any]]:
    """Return the versions of each node that this run has finished, and whether it has rebooted."""
    found = {}
    for name in journal["started"]:
        row = journal["nodes"].get(name, {})
        if row.get("state") == "done":
            found[name] = {key: row[key] for key in ("before", "after", "rebooted")}
    return found


def result_of_host(node: str, upgraded: Mapping[str, Row], reported: Row) -> dict[str, Any]:
    """Return ``rolling_upgrade_result``.

    :param node: the node that the host is; empty if it is none.
    :param reported: the result of the step that has closed the run.
    """
    own = upgraded.get(node, {})
    return {
        "changed": node in upgraded,
        "node": node,
        "upgraded": node in upgraded,
        "rebooted": own.get("rebooted", False),
        "before": own.get("before", ""),
        "after": own.get("after", ""),
        "nodes": list(upgraded),
        "remaining": reported.get("remaining", []),
        "summary": reported.get("answer", "No node was upgraded."),
    }
