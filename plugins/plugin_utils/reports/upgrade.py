# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The report of a rolling upgrade, made from its journal."""

from __future__ import annotations

from collections.abc import Mapping
from math import inf
from typing import Any

from ...module_utils.common.quantity import format_count, format_short_list
from ...module_utils.model.software.version import version_sort_key
from ...module_utils.work.report import label_of
from ..commands import HOMING
from ..terminal.plan import versions
from .maintenance import figures, headline, left_by, of_nodes

_MISSING = "Some migrations and their downtime may be missing from these figures:"


def _balance(journal: Mapping[str, Any], homing_command: str) -> list[str]:
    """Return sentences about the load of the nodes, and how to bring guests home."""
    load = ", ".join(f"{name} {percent} %" for name, percent in journal.get("load", {}).items())
    found = [f"Memory in use: {load}."] if load else []
    if (away := journal.get("away")) and journal["plan"]["homing"] == "never" and not journal["stopped"]:
        when = "To migrate guests back at the end"
        if journal["finished"]:
            when = "To migrate guests back within 7 days, after upgrading any node that has updates by then"
        found.append(f"{format_count(away, 'guest')} changed nodes. {when}: {homing_command}")
    return found


def describe_missing_moves(journal: Mapping[str, Any]) -> list[str]:
    """Return a sentence if the figures may lack migrations of earlier runs."""
    if journal.get("incomplete"):
        return [f"{_MISSING} those of an earlier run that was interrupted, or ran on another controller."]
    if labels := list(dict.fromkeys(label_of(move["row"]) for move in journal.get("unseen", ()))):
        return [f"{_MISSING} those of {format_short_list(labels, 8)}, whose drain was interrupted."]
    return []


def _failed(journal: Mapping[str, Any]) -> str:
    """The journals of earlier releases do not say where."""
    return f"Failed {journal['failed']}." if journal.get("failed") else "Failed."


def of_journal(journal: Mapping[str, Any], homing_command: str = HOMING) -> dict[str, Any]:
    """Return the report. ``headline`` is the first sentence of its ``answer``."""
    plan = journal["plan"]
    rows = [row for row in journal["nodes"].values() if "state" in row]
    rows.sort(key=lambda row: row.get("round", 0 if row["state"] == "done" else inf))
    nodes = [row for row in rows if "before" in row]
    before = sorted({row["before"] for row in nodes} - {""}, key=version_sort_key)
    target = max({row["after"] for row in nodes} - {""}, key=version_sort_key, default=plan["goal"])
    title = f"Rolling upgrade of {format_count(len(nodes), 'node')}" if nodes else "Rolling upgrade"
    title += versions(before, target)
    report = of_nodes(title, rows, left_by(plan), journal.get("isos", ()))
    if first_began := journal.get("first_began"):
        # The times of the nodes lack the step that was interrupted, and what another controller has done.
        report["totals"]["elapsed_s"] = max([first_began, *(row.get("at", 0) for row in rows)]) - first_began
    outstanding = list(journal.get("outstanding", ()))
    failed = f"{_failed(journal)} " if journal["stopped"] else ""
    sentences = [
        failed + figures(report),
        *describe_missing_moves(journal),
        *(["Not in effect:", *outstanding] if outstanding else []),
        *journal.get("owed", ()),
    ]
    sentences += [*journal.get("differences", ()), *journal.get("removed", ())]
    thin_space = journal.get("thin_space", {})
    if thin_space.get("text"):
        sentences.append(thin_space["text"])
    return report | {
        "thin_space": thin_space if thin_space.get("text") else {},
        "outstanding": outstanding,
        "load": journal.get("load", {}),
        "balance": _balance(journal, homing_command),
        "canary": list(journal.get("canary", ())),
        "target_version": target,
        "headline": failed + headline(report),
        "answer": " ".join([*sentences, journal["stopped"] or journal["paused"]]).rstrip(),
        "finished": journal["finished"],
        "good": not journal["stopped"],
    }
