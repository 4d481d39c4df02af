# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is known of a node after its death, from the statistics that every node keeps of all the others."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from ...api.errors import ApiError
from ...api.session import Session
from ...model.cluster import Guest
from ...model.state import ClusterState

HA_ROUND_S = 10


def died_at(session: Session, state: ClusterState, node: str) -> int | None:
    """Return the Unix time of the first report that an offline node has missed; None if that is unknown."""
    row, step = _last_row(session, f"/nodes/{node}", "memtotal")
    # Its HA agent is more exact, unless that had stopped before.
    written = state.ha.written.get(node, 0) if state.ha is not None else 0
    if row and written < int(row["time"]) - step:
        return int(row["time"]) + step
    return written + HA_ROUND_S if written else None


def was_running(session: Session, guest: Guest) -> bool | None:
    """Return whether a guest ran when its node died. The list of guests forgets that after five minutes."""
    if guest.status != "unknown":
        return guest.running
    row, _step = _last_row(session, guest.path, "maxmem")
    return "mem" in row if row else None


def _last_row(session: Session, path: str, key: str) -> tuple[Mapping[str, Any], int]:
    """Return the last values, and the seconds between two rows."""
    for timeframe in ("hour", "day", "week", "month", "year"):
        try:
            rows = session.insist(partial(session.get, f"{path}/rrddata", {"timeframe": timeframe})) or []
        except ApiError:
            break
        if len(rows) > 1 and (filled := [row for row in rows if key in row]):
            return filled[-1], int(rows[-1]["time"]) - int(rows[-2]["time"])
    return {}, 0
