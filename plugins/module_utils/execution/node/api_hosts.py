# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the nodes behind the addresses in ``api_host``."""

from __future__ import annotations

from ...api.session import Session


def api_nodes(session: Session) -> frozenset[str]:
    """Return the nodes that answer now, with one request for each address."""
    found: set[str] = set()
    asked: set[str] = set()
    # A silent host makes the session go on to the next one.
    while session.host not in asked:
        asked.add(session.host)
        found.update(str(row["name"]) for row in session.get("/cluster/status") if row.get("local"))
        asked.add(session.host)
        session.rotate()
    return frozenset(found)
