# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The table of a plan's guests: one row for each, those with the longest downtime first, and the totals."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from ...module_utils.common.grouped import group_by_key
from ...module_utils.common.quantity import format_count
from .columns import table_with_reasons
from .progress import size
from .ways import Row, downtime_of, guest_label, mode_of, rounded

ROWS_WITH_DOWNTIME = 100
ROWS = 30
"""The most rows, unless more guests have downtime. The others are counted, and are in the result and the report."""
_HEADS = ("Guest", "Downtime", "Nodes", "Data", "How", "")
_UNTIL_RETURN = "until restored"


def guest_lines(
    moves: Iterable[Row], stays: Iterable[Row], width: int, *, with_total: bool = True
) -> Iterator[tuple[str, str | None]]:
    """Yield lines and their colours for the guests that migrate, and those of ``stays`` that are shut down."""
    events = [*moves, *(stay for stay in stays if stay["fate"] == "stop")]
    events.sort(key=lambda event: event.get("step") or 0)
    guests = list(group_by_key((event["guest"], event) for event in events).values())
    if not guests:
        return
    guests.sort(key=lambda own: (not any(map(_is_shutdown, own)), -sum(map(downtime_of, own))))
    down = sum(map(_goes_down, guests))
    shown = guests[: max(ROWS, min(down, ROWS_WITH_DOWNTIME))]
    rows = [_HEADS, *map(_cells, shown)]
    if len(guests) > len(shown):
        rows.append((f"… and {len(guests) - len(shown)} more", "", "", "", "", ""))
    if with_total and len(guests) > 1:
        rows.append((format_count(len(guests), "guest"), _timed_downtime(events), "", _data(events), "in total", ""))
    yield "", None
    colours = {number: "yellow" for number, own in enumerate(shown, 1) if _goes_down(own)}
    for number, lines in enumerate(table_with_reasons(rows, width)):
        yield from ((line, colours.get(number)) for line in lines)


def _is_shutdown(event: Row) -> bool:
    return "fate" in event


def _goes_down(events: Sequence[Row]) -> bool:
    return any(_is_shutdown(event) or event["mode"] == "restart" for event in events)


def _cells(events: Sequence[Row]) -> tuple[str, ...]:
    is_open_ended = any(_is_shutdown(event) and not downtime_of(event) for event in events)
    downtime = _UNTIL_RETURN if is_open_ended else _timed_downtime(events)
    ways = Counter(map(_how, events))
    how = "; ".join(way if count == 1 else f"{count} × {way}" for way, count in ways.items())
    reasons = dict.fromkeys(filter(None, map(_why, events)))
    return guest_label(events[0]), downtime, _nodes(events), _data(events), how, "; ".join(reasons)


def _why(event: Row) -> str:
    return str(event["why"] if _is_shutdown(event) else event.get("why_restart", ""))


def _timed_downtime(events: Iterable[Row]) -> str:
    seconds = sum(map(downtime_of, events))
    return f"about {rounded(seconds)}" if seconds else ""


def _data(events: Iterable[Row]) -> str:
    sent = sum(event.get("bytes") or 0 for event in events)
    return size(sent) if sent else ""


def _nodes(events: Iterable[Row]) -> str:
    """Return the nodes that a guest is on, in their order."""
    names: list[str] = []
    for event in events:
        for name in [event["node"]] if _is_shutdown(event) else [event["source"], event["target"]]:
            if names[-1:] != [name]:
                names.append(name)
    return " → ".join(names)


def _how(event: Row) -> str:
    if _is_shutdown(event):
        return "shutdown"
    details = []
    if event["how"] == "maintenance":
        details.append("by maintenance mode")
    elif event["how"] == "along":
        details.append(f"along with {event['along']}")
    elif event["ha"]:
        details.append("by HA")
    if event["replica"]:
        details.append("to its replica")
    return mode_of(event, *details)
