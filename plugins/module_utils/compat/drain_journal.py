# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Drain journals of version 1, which had one kind of event for each change of a move."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any


def current_events(events: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the events in today's form. A resumed journal has both forms, because it is only appended to.

    :raises KeyError, TypeError: an event is damaged.
    """
    failed: dict[int, dict[str, str]] = {}
    found = []
    for row in events:
        now = _fields_changed_by_event(row, failed)
        found.append({"event": "change", "move": row["move"], "now": now} if now else row)
    return found


def _fields_changed_by_event(row: dict[str, Any], failed: dict[int, dict[str, str]]) -> dict[str, Any]:
    """Return the fields of a move that an event of version 1 changes; empty for other events.

    :param failed: the reason why each target has failed so far, by move. This function updates it.
    """
    now: dict[str, Any] = {}
    match row["event"]:
        case "ask":
            now = {"target": row["target"], "asked": True}
        case "going":
            now = {"stage": "moving", "handle": row["handle"], "asked": True, "target": row["handle"]["target"]}
        case "moved":
            now = {"stage": "done", "row": row["row"], "handle": None, "target": row["row"]["target"]}
        case "miss":
            tried = failed[row["move"]] = failed.get(row["move"], {}) | dict.fromkeys(row["targets"], row["why"])
            now = {"stage": "waiting", "handle": None, "asked": False, "why": row["why"], "failed": tried}
        case "give-up":
            now = {"stage": "failed", "row": row["row"], "handle": None}
        case "sync":
            now = {"stage": "syncing", "job": row["job"], "synced": True}
        case "synced":
            now = {"stage": "waiting", "job": None, "synced": True}
    return now
