# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans on the terminal: an upgrade with a line for each node, a drain with one for each move."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ...module_utils.checks.finding import Severity
from ...module_utils.checks.judge import move_kinds
from ...module_utils.checks.media import LOCAL_MEDIA
from ...module_utils.checks.restarts import PENDING
from ...module_utils.common.grouped import group_by_key
from ...module_utils.common.propstring import natural_sort_key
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
from .columns import WIDTH, table
from .guests import guest_lines
from .outlook import outlook_lines
from .progress import about, size
from .software import software_lines
from .ways import guest_label, ha_lines, is_noteworthy, pending_lines, price_of

_STEP_HEADS = ("Step", "Migrations", "To", "Time", "Peak memory", "")
ROWS = 30
"""Guests that stay and problems that are listed; the rest is counted, and is in the result and the report."""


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
    """``212 migrations, 318 GiB (without replicas 11.4 TiB), about 1 h 50 min``."""
    time = about(plan["seconds"], plan)
    return f"{format_count(len(plan['moves']), 'migration')}, {_sent(plan, plan['bytes'])}, {time}"


def interruptions(plan: Mapping[str, Any]) -> str:
    """``To be shut down: 130 gpu. Restart migration: 200 dns.`` Empty if all guests stay as they are."""
    kinds = {
        "To be shut down": [stay for stay in plan["stays"] if stay["fate"] == "stop"],
        "Restart migration": [move for move in plan["moves"] if move["mode"] == "restart"],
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
        f" {move['source']} is drained. Meanwhile, the HA"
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
    elif plan["moves"]:
        yield f"Only migrations are left to do: {figures(plan)}", None
    else:
        yield "No node will be upgraded", None
    yield from software_lines(plan.get("software"))
    yield "", None
    yield from _step_lines(plan)
    yield from ((f"  {text}", None) for text in reasons(plan))
    holding = [stay for stay in plan["stays"] if stay["fate"] == "holds"]
    held = {stay["node"] for stay in holding}
    for left in plan["left"]:
        # What holds a node is told with the guest that does.
        if left["node"] not in held:
            yield f"  {left['node']} is skipped: {left['why']}", None
    yield from ((f"  {text}", "yellow") for text in shared_nodes(plan["moves"])[:ROWS])
    # Of a guest that is worth a row, all migrations count.
    noteworthy = {move["guest"] for move in plan["moves"] if is_noteworthy(move)}
    moves = [move for move in plan["moves"] if move["guest"] in noteworthy]
    yield from guest_lines(moves, plan["stays"], WIDTH, with_total=False)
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
        verb = singular_or_plural(nodes, "reboots", "reboot") if kind == "upgrade" else "will need a reboot"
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
        if name in texts and kind is not None and kind.severity is not Severity.INFO and kind is not PENDING:
            guests = format_short_list(list(dict.fromkeys(labels)))
            subject = name if texts[name].startswith(f"{guests} ") else f"{name} for {guests}"
            yield f"  Warning {subject}: {texts[name]}", "yellow"


def _shutdown_lines(rows: Sequence[Mapping[str, Any]]) -> Iterator[tuple[str, str | None]]:
    """Yield how to eject the ISOs of these moves and stays, their pending changes, and what HA does to them."""
    for row in rows:
        if row.get("fate") == "stop" and LOCAL_MEDIA.id in row["findings"]:
            yield f"  {guest_label(row)}  {row['remedy']}", "yellow"
    pending = pending_lines(rows)
    yield from ((f"  {text}", "yellow") for text in pending[:ROWS])
    if len(pending) > ROWS:
        yield f"  … and {len(pending) - ROWS} more guests with pending changes", "yellow"
    for text in ha_lines(rows):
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
        return "cannot be drained" if refused else "skipped"
    if step.get("renews"):
        return f"VMs of {step['renews']} migrate, so that they run the new QEMU"
    reason = f" for {format_short_list(step['restart_for'])}" if step.get("restart_for") else ""
    return {
        "drain": "drained",
        "upgrade": f"drained, upgraded, rebooted{reason}",
        "install": "upgraded in place",
        "home": "guests migrate back",
    }[step["kind"]]


def _step_lines(plan: Mapping[str, Any]) -> Iterator[tuple[str, str | None]]:
    rows = steps(plan)
    if not rows:
        return
    head, *others = table([_STEP_HEADS, *map(_step_cells, rows)], WIDTH)
    yield from ((line, None) for line in head)
    for row, lines in zip(rows, others, strict=True):
        if row["heading"]:
            yield row["heading"], None
        yield from ((line, "yellow" if row["skipped"] else None) for line in lines)


def _step_cells(row: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the cells of the table for a row of :func:`steps`."""
    note = ""
    if row["skipped"]:
        note = row["what"]
    elif row["kind"] == "install":
        note = "upgraded in place, without a reboot"
    elif row["renews"]:
        note = "its VMs would keep an older QEMU" if row["count"] else "no VM can migrate"
    migrates = (str(row["count"]), row["targets"], format_duration(row["seconds"]), row["peak"])
    return (f"{row['number']}. {_subject(row)}", *(migrates if row["count"] else ("0", "", "", "")), note)


def _stays(plan: Mapping[str, Any]) -> Iterator[tuple[str, str | None]]:
    holding = [stay for stay in plan["stays"] if stay["fate"] == "holds"]
    for alike in group_by_key(((stay["node"], stay["why"], stay["remedy"]), stay) for stay in holding[:ROWS]).values():
        stay, guests = alike[0], ", ".join(map(guest_label, alike))
        verb = singular_or_plural(alike, "blocks", "block")
        colour = "yellow" if len(untold(plan, alike)) == len(plan["problems"]) else "red"
        remedy = f"; {stay['remedy']}" if stay["remedy"] else ""
        yield f"  {guests}  {verb} {stay['node']}: {stay['why']}{remedy}", colour
    if len(holding) > ROWS:
        yield f"  … and {len(holding) - ROWS} more guests that cannot migrate", "yellow"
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
        yield f"  {format_count(quiet, 'guest')} {stays} (not running, or no need to migrate)", None


def drain_lines(plan: Mapping[str, Any], number: int | None = None) -> Iterator[tuple[str, str | None]]:
    """Lines and their colours (None: the terminal's own) for a step of a plan."""
    steps = plan.get("steps") or ()
    step = next((item for item in steps if number in (None, item["number"])), None)
    if step is None:
        return
    wanted = set(step["moves"])
    moves = [move for move in plan["moves"] if move["id"] in wanted]
    stays = [stay for stay in plan["stays"] if stay["step"] == step["number"]]
    head = f"Draining {step['node']}" if step["node"] else "Migrating guests back"
    if len(steps) > 1:
        yield "", None
        head += f" ({step['number']} of {len(steps)})"
    if moves:
        sent = size(step["bytes"]) if len(steps) > 1 else _sent(plan, step["bytes"])
        head += f": {format_count(len(moves), 'guest')} → {_targets(moves)}, {sent}, {about(step['seconds'], plan)}"
    else:
        head += ": no guest can migrate" if any(stay["fate"] == "holds" for stay in stays) else ": no guests to migrate"
    yield head, None
    yield from guest_lines(moves, stays, WIDTH, with_total=False)
    yield from ((f"  {text}", "yellow") for text in shared_nodes(moves)[:ROWS])
    running_on = (stay for stay in stays if stay["fate"] != "stop")
    for alike in group_by_key(((stay["fate"], stay["why"], stay["remedy"]), stay) for stay in running_on).values():
        stay, labels = alike[0], format_short_list(list(map(guest_label, alike)), ROWS)
        if stay["fate"] == "holds":
            yield f"  {labels}  cannot leave: {'; '.join(filter(None, (stay['why'], stay['remedy'])))}", "red"
        else:
            yield f"  {labels}  {singular_or_plural(alike, 'stays', 'stay')}: {stay['why']}", None
    yield from _shutdown_lines([*moves, *stays])
    if not plan.get("problems") and (price := price_of(moves, stays)):
        yield price, None
    if plan["kind"] == "drain":
        yield from outlook_lines(plan)
    for problem in untold(plan, stays):
        yield f"  {problem}", "red"


def untold(plan: Mapping[str, Any], stays: Iterable[Mapping[str, Any]]) -> list[str]:
    """Problems of a plan that are not about one of these guests, of which it is told already."""
    told = tuple(cannot_leave(guest_label(stay), stay["node"]) for stay in stays)
    return [problem for problem in plan.get("problems") or () if not problem.startswith(told)]
