# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A verdict as a file: a page to open, Markdown for a ticket, JSON for programs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

from ...module_utils.common.quantity import format_count
from ...module_utils.model.cluster.resources import Node
from ...module_utils.model.state import ClusterState
from ..terminal import node_failures
from ..terminal.findings import moving, subject
from ..terminal.plan import peak
from . import page


def values(result: Mapping[str, Any], state: ClusterState) -> dict[str, Any]:
    """Return what the page shows."""
    estimate, found = result["estimate"], {row["id"] for row in result["findings"]}
    return {
        "title": result["title"],
        "answer": answer(result),
        "mood": "block" if result["summary"]["block"] else "warn" if result["summary"]["warn"] else "",
        "about": page.about(state.name, state.version, state.collected_at),
        "result": result,
        "nodes": nodes(result, state),
        "failures": {
            "answer": node_failures.answer(result["node_failures"]),
            "rows": node_failures.table(result["node_failures"]),
            "guests": [{**row, "source": node["node"]} for node in result["node_failures"] for row in node["guests"]],
        },
        "rows": [{**row, "subject": subject(row, result["names"])} for row in result["findings"]],
        "explained": {name: text for name, text in page.explanations().items() if name in found},
        "made": page.times(estimate["rate"], estimate["observed"]),
    }


def answer(result: Mapping[str, Any]) -> str:
    """Return the summary in one sentence."""
    summary = result["summary"]
    warnings = format_count(summary["warn"], "warning")
    text = "No problems found."
    if summary["block"]:
        text = f"Not safe yet: {format_count(summary['block'], 'blocking finding')}, {warnings}."
    elif summary["warn"]:
        text = f"No blocking findings, {warnings}."
    more = moving(result)
    if summary["staying"]:
        text += f" {summary['staying']} of {summary['guests']} guests would not migrate."
    if more:
        text += f" It {more}."
    fullest = peak(result["plan"], 1) if "plan" in result else ""
    return f"{text} Peak memory: {fullest}." if fullest else text


def nodes(result: Mapping[str, Any], state: ClusterState) -> list[dict[str, Any]]:
    """Return an overview of the cluster: one card per node."""
    worst: dict[str, Counter[str]] = {}
    for row in result["findings"]:
        guest = state.guest(row["guest"]) if row.get("guest") is not None else None
        name = guest.node if guest is not None else row.get("node")
        if name and not row.get("accepted"):
            worst.setdefault(name, Counter())[row["severity"]] += 1
    coming = Counter(row["target"] for row in result["moves"] if row["target"])
    return [_card(node, state, worst.get(node.name, Counter()), coming[node.name]) for node in state.nodes]


def _card(node: Node, state: ClusterState, found: Counter[str], coming: int) -> dict[str, Any]:
    facts = state.facts(node.name)
    guests = state.guests_on(node.name)
    memory = state.memory_of(node)
    return {
        "name": node.name,
        "state": "maintenance" if node.online and node.maintenance else node.status,
        "release": (facts.version if facts else None) or "",
        "cpu": facts.cpu.model if facts and facts.cpu else "",
        "memory": node.maxmem,
        "used": _per_cent(memory.needed, node.maxmem),
        "committed": _per_cent(memory.guests.memory, node.maxmem),
        "guests": len(guests),
        "running": sum(guest.running for guest in guests),
        "coming": coming,
        "block": found["block"],
        "warn": found["warn"],
    }


def _per_cent(part: int, whole: int) -> int:
    return round(100 * part / whole) if whole else 0
