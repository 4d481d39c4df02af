# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A plan as a file: a page to open, Markdown for a ticket, JSON to carry it out."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...module_utils.common.grouped import group_by_key
from ...module_utils.common.quantity import format_count, format_duration, singular_or_plural
from ...module_utils.model.state import ClusterState
from ...module_utils.planning.upgrade.renewal import OLD_QEMU
from ...module_utils.planning.upgrade.window import WindowForecast
from ..terminal import software
from ..terminal.plan import interruptions, shared_nodes, steps, title
from ..terminal.progress import size
from ..terminal.ways import ha_lines, is_noteworthy, off_for, pending_lines, price_of, way_of
from . import page, plan_picture

_HOW = {
    "request": "",
    "along": "the HA manager migrates it together with another guest",
    "maintenance": "the HA manager chooses the target when maintenance mode starts",
    "failback": "the HA manager migrates it back",
}
_FATES = {"stop": "is shut down during the upgrade", "holds": "blocks its node"}


def values(
    plan: Mapping[str, Any], state: ClusterState, headroom: float, forecast: WindowForecast | None = None
) -> dict[str, Any]:
    """Return what the page shows. :param headroom: percentage of a node's memory that must stay free."""
    window = forecast.text if forecast and not plan["problems"] else ""
    staying = [stay for stay in plan["stays"] if stay["fate"] == "stays"]
    rows = [*plan["moves"], *plan["stays"]]
    return {
        "plan": plan,
        "title": title(plan),
        "answer": f"{answer(plan)} {window}".rstrip(),
        "later": forecast.later if forecast else [],
        "mood": "block" if plan["problems"] else "",
        "about": page.about(state.name, state.version, state.collected_at),
        "software": _software(plan),
        "steps": steps(plan),
        "moves": [{**move, "note": _note(move)} for move in plan["moves"]],
        "held": [{**stay, "word": _word(stay)} for stay in plan["stays"] if stay["fate"] != "stays"],
        "price": price_of(plan["moves"], plan["stays"]),
        "shutdown_notes": [*pending_lines(rows), *ha_lines(rows)],
        "old_qemu": [stay for stay in staying if OLD_QEMU in stay["findings"]],
        "quiet": [stay for stay in staying if OLD_QEMU not in stay["findings"]],
        "timeline": plan_picture.timeline(plan, [node.name for node in state.nodes]),
        "memory": plan_picture.memory(plan, state, headroom),
        "made": f"Fingerprint {plan['fingerprint']}. {page.times(plan['rate'], plan['observed'])}",
    }


def _word(stay: Mapping[str, Any]) -> str:
    return off_for(stay) if stay.get("outage") else _FATES[stay["fate"]]


def answer(plan: Mapping[str, Any]) -> str:
    """Return the summary."""
    if plan["problems"]:
        first, *others = plan["problems"]
        more = f" There {singular_or_plural(others)} {format_count(len(others), 'more problem')}." if others else ""
        return f"The plan cannot be carried out: {first}{more}"
    if not plan["steps"]:
        return "Nothing to do: no node needs an upgrade."
    moves = f"{format_count(len(plan['moves']), 'migration')}, {size(plan['bytes'])}"
    first = f"The plan can be carried out: {moves}, about {format_duration(plan['seconds'])}."
    return " ".join(filter(None, [first, interruptions(plan), *shared_nodes(plan["moves"])[:3]]))


def _software(plan: Mapping[str, Any]) -> dict[str, Any] | None:
    found = plan.get("software")
    if not found:
        return None
    by_reason = group_by_key((row["why"], row["name"]) for row in found["held_back"])
    return {
        **found,
        "summary": software.summary(found),
        "gap": software.unknown(found) if found["unknown"] else "",
        "held": ", ".join(f"{format_count(len(set(names)), 'package')} {why}" for why, names in by_reason.items()),
    }


def _note(move: Mapping[str, Any]) -> str:
    parts = ["only the difference to its replica"] if move["replica"] else []
    if is_noteworthy(move):
        parts.insert(0, way_of(move, *([off_for(move)] if move.get("outage") else [])))
    how = _HOW[move["how"]]
    if how or move["ha"]:
        parts.append(how or "through the HA manager")
    if move.get("beside"):
        parts.append(f"shares the node with {', '.join(move['beside'])}")
    return ", ".join(parts + list(move["warnings"]))
