# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Pictures of a plan: what each node does when, and how much memory is promised on it. Plain numbers for SVG."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...module_utils.common.grouped import group_by_key
from ...module_utils.common.quantity import format_duration
from ...module_utils.model.state import ClusterState

WIDTH = 100.0
"""Of the time axis, in percent: it fits any screen, and the text keeps its size."""
_TICKS = (60, 300, 600, 900, 1800, 3600, 7200, 14400, 28800, 43200, 86400, 172800, 604800)


def timeline(plan: Mapping[str, Any], names: Sequence[str]) -> dict[str, Any]:
    """Return one row per node. Bars: ``out`` its guests leave, ``work`` it is upgraded, ``in`` guests arrive."""
    whole = max(plan["seconds"], 1.0)
    scale = WIDTH / whole
    rows: dict[str, list[dict[str, Any]]] = {name: [] for name in names}
    for span in _arrivals(plan):
        rows.setdefault(span["node"], []).append(span)
    for step in plan["steps"]:
        if step.get("renews"):
            rows.setdefault(step["renews"], []).extend(_own({**step, "node": step["renews"]}))
        elif not step["skipped"] and step["kind"] != "home":
            rows.setdefault(step["node"], []).extend(_own(step))
    return {
        "rows": [
            {
                "name": name,
                "bars": [
                    {**span, "x": round(span["start"] * scale, 2), "width": round(max(span["seconds"] * scale, 0.3), 2)}
                    for span in bars
                ],
            }
            for name, bars in rows.items()
        ],
        "ticks": _ticks(whole, scale),
        "margin": max(map(len, rows), default=0) + 1,
        "height": 22 * len(rows) + 24,
    }


def _own(step: Mapping[str, Any]) -> list[dict[str, Any]]:
    bars = []
    if step["moves"]:
        text = f"{step['node']}: its guests leave, {format_duration(step['seconds'])}"
        bars.append({"kind": "out", "start": step["start"], "seconds": step["seconds"], "text": text})
    if step["work"]:
        what = "is upgraded and rebooted" if step["kind"] == "upgrade" else "is upgraded in place"
        text = f"{step['node']} {what}, {format_duration(step['work'])} assumed"
        begin = step["start"] + step["seconds"]
        bars.append({"kind": "work", "start": begin, "seconds": step["work"], "text": text})
    return bars


def _arrivals(plan: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """Return a bar for each node at which guests arrive in a step."""
    for (_step, node), moves in group_by_key(((move["step"], move["target"]), move) for move in plan["moves"]).items():
        start = min(move["start"] for move in moves)
        seconds = max(move["start"] + move["seconds"] for move in moves) - start
        guests = "1 guest arrives" if len(moves) == 1 else f"{len(moves)} guests arrive"
        text = f"{node}: {guests}, {format_duration(seconds)}"
        yield {"node": node, "kind": "in", "start": start, "seconds": seconds, "text": text}


def _ticks(whole: float, scale: float) -> list[dict[str, Any]]:
    every = next((tick for tick in _TICKS if whole / tick <= 4), _TICKS[-1])
    return [
        {"x": round(number * every * scale, 1), "text": format_duration(number * every) if number else "start"}
        for number in range(int(whole // every) + 1)
    ]


def memory(plan: Mapping[str, Any], state: ClusterState, headroom: float) -> list[dict[str, Any]]:
    """Return one curve per node: the percentage of its memory that is needed. Both copies count during a move.

    ``points`` are steps in a box of 240 by 60, with 100 per cent at the top.
    """
    changes: dict[str, list[tuple[float, int]]] = {node.name: [] for node in state.nodes}
    for move in plan["moves"]:
        used = state.load_of(move["guest"]).used
        changes.setdefault(move["target"], []).append((move["start"], used))
        changes.setdefault(move["source"], []).append((move["start"] + move["seconds"], -used))
    whole = max(plan["seconds"], 1.0)
    curves = []
    for node in state.nodes:
        if not node.maxmem:
            continue
        level = state.memory_of(node).needed
        shares, points = [100 * level / node.maxmem], [f"M0 {_height(100 * level / node.maxmem)}"]
        for moment, more in sorted(changes[node.name]):
            level += more
            shares.append(100 * level / node.maxmem)
            points.append(f"H{240 * moment / whole:.1f}V{_height(shares[-1])}")
        curves.append(
            {
                "name": node.name,
                "before": round(shares[0]),
                "peak": round(max(shares)),
                "after": round(shares[-1]),
                "points": "".join([*points, "H240"]),
                "limit": round(100 - headroom),
            }
        )
    return curves


def _height(share: float) -> float:
    return round(60 - min(share, 110.0) * 0.6, 1)
