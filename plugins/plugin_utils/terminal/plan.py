# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans on the terminal: an upgrade with a line for each node, a drain with one for each move."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ...module_utils.checks.finding import Severity
from ...module_utils.checks.judge import move_kinds
from ...module_utils.checks.restarts import PENDING
from ...module_utils.common.grouped import group_by_key
from ...module_utils.common.propstring import natural_item_key, natural_sort_key
from ...module_utils.common.quantity import (
    format_count,
    format_duration,
    format_short_list,
    join_with_and,
    singular_or_plural,
)
from ...module_utils.planning.placement.plan import cannot_leave
from ...module_utils.planning.upgrade.onboot import ONBOOT
from ...module_utils.planning.upgrade.renewal import OLD_QEMU
from .outlook import outlook_lines
from .progress import size
from .software import software_lines
from .ways import guest_label, ha_limit_line, is_noteworthy, off_for, pending_lines, price_of, steps_of, way_of

ROWS = 30
"""Moves, guests that stay and problems that are listed; the rest is counted, and is in the result and the report."""


def title(plan: Mapping[str, Any]) -> str:
    """``Rolling upgrade of 5 nodes from 9.1.4 to 9.2.11``."""
    before = sorted({step["before"] for step in plan["steps"] if step["before"] and not step["skipped"]})
    return f"Rolling upgrade of {format_count(len(plan['nodes']), 'node')}{versions(before, plan['goal'])}"


def versions(before: Sequence[str], after: str | None) -> str:
    """Return `` from 9.1.4 to 9.2.11``, or `` on 9.2.11`` if pve-manager keeps its version."""
    if list(before) == [after]:
        return f" on {after}"
    return (f" from {join_with_and(before)}" if before else "") + (f" to {after}" if after else "")


def figures(plan: Mapping[str, Any]) -> str:
    """``212 moves, 318 GiB (without replicas 11.4 TiB), about 1 h 50 min``."""
    time = about(plan["seconds"], plan)
    return f"{format_count(len(plan['moves']), 'move')}, {_sent(plan, plan['bytes'])}, {time}"


def about(seconds: float, estimate: Mapping[str, Any]) -> str:
    """Return an estimated time, with the speed behind it unless earlier migrations have shown that speed."""
    is_assumed = estimate.get("bytes") and estimate.get("rate") and not estimate.get("observed")
    return f"about {format_duration(seconds)}" + (f" at an assumed {size(estimate['rate'])}/s" if is_assumed else "")


def interruptions(plan: Mapping[str, Any]) -> str:
    """``To be shut down: 130 gpu. To be restarted to move: 200 dns.`` Empty if all guests stay as they are."""
    kinds = {
        "To be shut down": [stay for stay in plan["stays"] if stay["fate"] == "stop"],
        "To be restarted to move": [move for move in plan["moves"] if move["mode"] == "restart"],
        "To be started by onboot": [stay for stay in plan["stays"] if ONBOOT in stay["findings"] and stay["remedy"]],
    }
    return " ".join(
        f"{words}: {format_short_list(list(dict.fromkeys(map(guest_label, rows))), 8)}."
        for words, rows in kinds.items()
        if rows
    )


def shared_nodes(moves: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return a sentence for each move that puts guests on one node which an HA rule keeps apart."""
    return [
        f"{guest_label(move)} will share {move['target']} with {format_short_list(move['beside'])} while"
        f" {move['source']} is empty. Meanwhile, the HA"
        f" {singular_or_plural(move['relaxes'], 'rule', 'rules')}"
        f" {format_short_list(move['relaxes'])} {singular_or_plural(move['relaxes'], 'is', 'are')} disabled."
        for move in moves
        if move.get("beside")
    ]


def _sent(plan: Mapping[str, Any], bytes_: int) -> str:
    saved = plan.get("blind_bytes") or 0
    return size(bytes_) + (f" (without replicas {size(saved)})" if saved > plan["bytes"] else "")


def upgrade_lines(plan: Mapping[str, Any]) -> Iterator[tuple[str, str | None]]:
    """Lines and their colours (None: the terminal's own)."""
    if plan["nodes"]:
        yield f"{title(plan)}: {figures(plan)}", None
    else:
        yield "No node will be upgraded" + (f": {figures(plan)}" if plan["moves"] else ""), None
    if text := interruptions(plan):
        yield text, None
    yield from software_lines(plan.get("software"))
    yield "", None
    rows = steps(plan)
    width = max((len(_subject(row)) for row in rows), default=0)
    room = max((len(row["targets"]) for row in rows), default=0)
    for row in rows:
        if row["heading"]:
            yield row["heading"], None
        yield _line(row, width, room)
    yield from ((f"  {text}", None) for text in reasons(plan))
    holding = [stay for stay in plan["stays"] if stay["fate"] == "holds"]
    held = {stay["node"] for stay in holding}
    for left in plan["left"]:
        # What holds a node is told with the guest that does.
        if left["node"] not in held:
            yield f"  {left['node']} is skipped: {left['why']}", None
    yield from ((f"  {text}", "yellow") for text in shared_nodes(plan["moves"])[:ROWS])
    yield from _ways(plan)
    yield from _stays(plan)
    yield from _shutdown_lines([*plan["moves"], *plan["stays"]])
    if price := price_of(plan["moves"], plan["stays"]):
        yield price, None
    yield from outlook_lines(plan)
    yield from _warnings(plan)
    problems = untold(plan, holding[:ROWS])
    for problem in problems[:ROWS]:
        yield f"  {problem}", "red"
    if len(problems) > ROWS:
        yield f"  … and {len(problems) - ROWS} more problems", "red"


def reasons(plan: Mapping[str, Any]) -> list[str]:
    """Return why nodes restart, and what will not be in effect on those that do not."""
    steps = [step for step in plan["steps"] if step.get("restart_for") and not step["skipped"]]
    found = []
    for (kind, what), nodes in group_by_key(
        ((step["kind"], format_short_list(step["restart_for"])), step["node"]) for step in steps
    ).items():
        verb = singular_or_plural(nodes, "restarts", "restart") if kind == "upgrade" else "will wait for a restart"
        found.append(f"{format_short_list(sorted(nodes, key=natural_sort_key))} {verb} for {what}")
    return found


def _warnings(plan: Mapping[str, Any]) -> Iterator[tuple[str, str | None]]:
    """Return a line for each kind of warning about the moves and shutdowns. Pending changes have their own lines."""
    known = move_kinds()
    rows = [*plan["moves"], *plan["stays"]]
    texts = {name: text for row in reversed(rows) for name, text in row.get("warning_texts", {}).items()}
    warned = [(name, guest_label(move)) for move in plan["moves"] for name in move["warnings"]]
    warned += [(name, guest_label(stay)) for stay in plan["stays"] for name in stay.get("warning_texts", ())]
    for name, labels in group_by_key(warned).items():
        kind = known.get(name)
        if kind is not None and kind.severity is not Severity.INFO and kind is not PENDING:
            text = texts.get(name, "see the list of findings in the documentation")
            yield f"  Warning {name} for {format_short_list(list(dict.fromkeys(labels)))}: {text}", "yellow"


def _shutdown_lines(rows: Sequence[Mapping[str, Any]]) -> Iterator[tuple[str, str | None]]:
    """Yield the pending changes that these moves and stays apply, and HA's time limits."""
    pending = pending_lines(rows)
    yield from ((f"  {text}", "yellow") for text in pending[:ROWS])
    if len(pending) > ROWS:
        yield f"  … and {len(pending) - ROWS} more guests with pending changes", "yellow"
    if text := ha_limit_line(rows):
        yield f"  {text}", None


def peak(plan: Mapping[str, Any], number: int) -> str:
    """``87 % on pve2``: the node whose memory a step fills most; empty when it fills none."""
    rooms = [
        room for room in plan["proof"]["rooms"] if room["step"] == number and not room["storage"] and room["limit"]
    ]
    most = max(rooms, key=lambda room: room["peak"] / room["limit"], default=None)
    return f"{round(100 * most['peak'] / most['limit'])} % on {most['node']}" if most else ""


def steps(plan: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return a row for each step."""
    found = []
    by_step = group_by_key((move["step"], move) for move in plan["moves"])
    headings = _round_headings(plan["steps"])
    for step in plan["steps"]:
        moves = by_step.get(step["number"], [])
        found.append(
            {
                "renews": "",
                **step,
                "heading": headings.get(step["number"], ""),
                "what": _what(step, refused=bool(plan["problems"])),
                "count": len(moves),
                "targets": _targets(moves),
                "peak": peak(plan, step["number"]),
            }
        )
    return found


def _round_headings(steps: Sequence[Mapping[str, Any]]) -> dict[int, str]:
    """Return a heading for the first step of each round, if several nodes at a time were asked for."""
    rounds = group_by_key((step["round"], step) for step in steps if step.get("round"))
    if not any(len(group) > 1 or group[0]["limited_by"] for group in rounds.values()):
        return {}
    return {
        group[0]["number"]: f"Round {number} of {len(rounds)}, {format_count(len(group), 'node')}"
        + (f": {group[0]['limited_by']}" if group[0]["limited_by"] else "")
        for number, group in rounds.items()
    }


def _targets(moves: Iterable[Mapping[str, Any]]) -> str:
    names = sorted({move["target"] for move in moves}, key=natural_sort_key)
    return " ".join(names) if len(names) <= 6 else f"{len(names)} nodes"


def _subject(step: Mapping[str, Any]) -> str:
    return str(step["node"] or step["renews"] or "homing")


def _what(step: Mapping[str, Any], refused: bool) -> str:
    if step["skipped"]:
        return "cannot be emptied" if refused else "skipped"
    if step.get("renews"):
        return f"VMs of {step['renews']} move, so that they run the new QEMU"
    reason = f" for {format_short_list(step['restart_for'])}" if step.get("restart_for") else ""
    return {
        "drain": "emptied",
        "upgrade": f"emptied, upgraded, restarted{reason}",
        "install": "upgraded in place",
        "home": "guests move back",
    }[step["kind"]]


def _line(row: Mapping[str, Any], width: int, room: int) -> tuple[str, str | None]:
    """:param row: see :func:`steps`. :param width: of the names of nodes. :param room: for the targets."""
    number = f"{row['number']:2}. {_subject(row):{width}}"
    if row["skipped"]:
        return f"{number}  {row['what']}", "yellow"
    if row["kind"] == "install":
        return f"{number}  upgraded in place, nothing restarts", None
    if not row["count"]:
        return f"{number}  no {'VM can move' if row.get('renews') else 'guests to move'}", None
    moves = f"{format_count(row['count'], 'move'):7} → {row['targets']:{room}}  {format_duration(row['seconds']):8}"
    most = f"peak memory {row['peak']}" if row["peak"] else ""
    if row.get("renews"):
        most = "its VMs would keep an older QEMU"
    return f"{number}  {moves}  {most}".rstrip(), None


def _ways(plan: Mapping[str, Any]) -> Iterator[tuple[str, str | None]]:
    """Yield a line for each move that changes or restarts its guest, those of VMs first."""
    moves = sorted(filter(is_noteworthy, plan["moves"]), key=lambda move: move["type"] != "qemu")
    if plan.get("pinned") != "auto":
        moves = [move for move in moves if steps_of(move)]
    for move in moves[:ROWS]:
        yield f"  {guest_label(move)}  {move['source']} → {move['target']}  {way_of(move)}", None
    if len(moves) > ROWS:
        yield f"  … and {len(moves) - ROWS} more such moves", None


def _stays(plan: Mapping[str, Any]) -> Iterator[tuple[str, str | None]]:
    told = [stay for stay in plan["stays"] if stay["fate"] != "stays"]
    for stay in told[:ROWS]:
        word = "will be shut down during the upgrade" if stay["fate"] == "stop" else f"blocks {stay['node']}"
        if plan.get("pinned") != "stop" and stay.get("outage"):
            word = f"stays on {stay['node']}, {off_for(stay)}"
        colour = "yellow" if len(untold(plan, [stay])) == len(plan["problems"]) else "red"
        remedy = f"; {stay['remedy']}" if stay["remedy"] and stay["fate"] == "holds" else ""
        yield f"  {stay['guest']} {stay['name']}  {word}: {stay['why']}{remedy}", colour
    if len(told) > ROWS:
        yield f"  … and {len(told) - ROWS} more guests that cannot move", "yellow"
    onboot = [stay for stay in plan["stays"] if ONBOOT in stay["findings"]][:ROWS]
    for stay in onboot:
        yield f"  {guest_label(stay)}  {'; '.join(filter(None, (stay['why'], stay['remedy'])))}", "yellow"
    old = [stay for stay in plan["stays"] if OLD_QEMU in stay["findings"]]
    for why, labels in group_by_key((stay["why"], guest_label(stay)) for stay in old).items():
        yield (
            (
                f"  {', '.join(labels)}  {singular_or_plural(labels, 'keeps', 'keep')} an older QEMU until started"
                f" again: {why}"
            ),
            "yellow",
        )
    quiet = sum(stay["fate"] == "stays" for stay in plan["stays"]) - len(onboot) - len(old)
    if quiet:
        stays = "stays" if quiet == 1 else "stay"
        yield f"  {format_count(quiet, 'guest')} {stays} (not running, or no need to move)", None


def drain_lines(
    plan: Mapping[str, Any], number: int | None = None, *, each: bool = True
) -> Iterator[tuple[str, str | None]]:
    """Lines and their colours (None: the terminal's own) for a step of a plan. ``each`` lists its moves."""
    steps = plan.get("steps") or ()
    step = next((item for item in steps if number in (None, item["number"])), None)
    if step is None:
        return
    wanted = set(step["moves"])
    moves = [move for move in plan["moves"] if move["id"] in wanted]
    stays = [stay for stay in plan["stays"] if stay["step"] == step["number"]]
    head = f"Draining {step['node']}" if step["node"] else "Moving guests back"
    if len(steps) > 1:
        yield "", None
        head += f" ({step['number']} of {len(steps)})"
    if moves:
        sent = size(step["bytes"]) if len(steps) > 1 else _sent(plan, step["bytes"])
        head += f": {format_count(len(moves), 'guest')} → {_targets(moves)}, {sent}, {about(step['seconds'], plan)}"
    else:
        head += ": no guests to move"
    yield head, None
    yield from move_lines(moves if each else ())
    yield from ((f"  {text}", "yellow") for text in shared_nodes(moves)[:ROWS])
    for alike in group_by_key(((stay["fate"], stay["why"], stay["remedy"]), stay) for stay in stays).values():
        stay = alike[0]
        colour = {"holds": "red", "stop": "yellow"}.get(stay["fate"])
        word = {
            "holds": "cannot leave",
            "stop": "will be shut down",
            "stays": singular_or_plural(alike, "stays", "stay"),
        }[stay["fate"]]
        remedy = f"; {stay['remedy']}" if stay["remedy"] and stay["fate"] == "holds" else ""
        yield f"  {format_short_list(list(map(guest_label, alike)), ROWS)}  {word}: {stay['why']}{remedy}", colour
    yield from _shutdown_lines([*moves, *stays])
    if each and not plan.get("problems") and (price := price_of(moves, stays)):
        yield price, None
    if each and plan["kind"] == "drain":
        yield from outlook_lines(plan)
    for problem in untold(plan, stays):
        yield f"  {problem}", "red"


def move_lines(moves: Sequence[Mapping[str, Any]]) -> Iterator[tuple[str, str | None]]:
    """Return the lines for the moves alone."""
    if moves:
        yield "", None
    for move in moves[:ROWS]:
        yield f"  {guest_label(move)}  {move['source']} → {move['target']}  {_how(move)}", None
    if len(moves) > ROWS:
        targets = Counter(move["target"] for move in moves)
        more = ", ".join(f"{number} to {name}" for name, number in sorted(targets.items(), key=natural_item_key))
        yield f"  … and {len(moves) - ROWS} more; in total {more}", None


def untold(plan: Mapping[str, Any], stays: Iterable[Mapping[str, Any]]) -> list[str]:
    """Problems of a plan that are not about one of these guests, of which it is told already."""
    told = tuple(cannot_leave(guest_label(stay), stay["node"]) for stay in stays)
    return [problem for problem in plan.get("problems") or () if not problem.startswith(told)]


def _how(move: Mapping[str, Any]) -> str:
    parts = [way_of(move)]
    if move["how"] == "maintenance":
        parts.append("through maintenance mode")
    elif move["how"] == "along":
        parts.append(f"along with {move['along']}")
    elif move["ha"]:
        parts.append("through HA")
    parts.append("to its replica" if move["replica"] else "")
    parts.append(size(move["bytes"]) if move["bytes"] else "")
    return "  ".join(part for part in parts if part)
