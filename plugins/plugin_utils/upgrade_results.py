# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the role ``rolling_upgrade`` returns for each host."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ..module_utils.common.quantity import format_short_list

Row = Mapping[str, Any]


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
        "summary": reported.get("answer") or _summary_without_report(upgraded),
    }


def _summary_without_report(upgraded: Mapping[str, Row]) -> str:
    """Return the summary of a run that has nothing to report. Only check mode counts nodes as upgraded then."""
    if upgraded:
        return f"Check mode: {format_short_list(list(upgraded))} would be upgraded."
    return "No node was upgraded."
