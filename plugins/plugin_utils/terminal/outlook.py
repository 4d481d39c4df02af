# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a plan means as a whole: how full the nodes get and end, and the options that would make it better."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from ...module_utils.common.propstring import natural_item_key
from ...module_utils.common.quantity import format_duration, format_short_list, singular_or_plural
from ...module_utils.planning.upgrade.shorter import FEW_GUESTS, WORTH_A_REBOOT_S, heaviest_guests
from .progress import size
from .ways import guest_label

Plan = Mapping[str, Any]

_LISTED_NODES = 8
_LOPSIDED = 25
"""By how many points the gap between the fullest and the emptiest node may grow without a word."""


def outlook_lines(plan: Plan) -> Iterator[tuple[str, str | None]]:
    """Yield lines and their colours: the memory of the nodes, and suggestions."""
    rooms = [room for room in plan["proof"]["rooms"] if not room["storage"] and room["limit"]]
    if not rooms or plan["problems"]:
        return
    before = {room["node"]: _percent(room, "before") for room in reversed(rooms)}
    after = {room["node"]: _percent(room, "after") for room in rooms}
    fullest = max(rooms, key=lambda room: room["peak"] / room["limit"])
    peak = _percent(fullest, "peak")
    # The proof counts guests that a drain shuts down as if they ran.
    stopping = {stay["node"] for stay in plan["stays"] if stay["fate"] == "stop" and plan["kind"] == "drain"}
    shares = _list_shares({node: share for node, share in after.items() if node not in stopping})
    line = f"Peak memory: {peak} % on {fullest['node']}." + (f" At the end: {shares}." if shares else "")
    yield line, "yellow" if peak > 100 else None
    is_lopsided = _gap(after) > _gap(before) + _LOPSIDED
    if is_lopsided and plan["kind"] == "upgrade" and plan["homing"] == "never" and plan["nodes"]:
        yield "Guests remain where the upgrade leaves them. With homing=end, they return to their nodes.", "yellow"
    if plan["kind"] == "drain" and (text := _suggest_stay(plan)):
        yield text, None


def _percent(room: Mapping[str, Any], key: str) -> int:
    share: float = room[key] / room["limit"]
    return round(100 * share)


def _gap(shares: Mapping[str, int]) -> int:
    return max(shares.values()) - min(shares.values())


def _list_shares(shares: Mapping[str, int]) -> str:
    """Return ``pve1 72 %, pve2 70 %``; of many nodes, the emptiest and the fullest."""
    if len(shares) <= _LISTED_NODES:
        return ", ".join(f"{node} {share} %" for node, share in sorted(shares.items(), key=natural_item_key))
    emptiest, *_others, fullest = sorted(shares, key=lambda node: shares[node])
    return f"from {shares[emptiest]} % on {emptiest} to {shares[fullest]} % on {fullest}"


def _suggest_stay(plan: Plan) -> str:
    """Return the advice to use ``stay``, if the live migrations of a few VMs take most of a drain's time."""
    live = [move for move in plan["moves"] if move["mode"] == "online" and move["how"] == "request"]
    sent = Counter[int]()
    for move in live:
        sent[move["guest"]] += move["bytes"]
    heavy = heaviest_guests(sent, plan["bytes"])
    saved_s = plan["moving_seconds"] * sum(heavy.values()) / max(1, plan["bytes"])
    if saved_s < max(WORTH_A_REBOOT_S, plan["seconds"] / 2):
        return ""
    labels = list({move["guest"]: guest_label(move) for move in live if move["guest"] in heavy}.values())
    subject = singular_or_plural(labels, "it can go down with its node", "they can go down with their nodes")
    return (
        f"Migrating {format_short_list(labels, FEW_GUESTS)} takes most of the time: {size(sum(heavy.values()))}, about"
        f" {format_duration(saved_s)}. If {subject}, add stay={','.join(map(str, sorted(heavy)))}."
    )
