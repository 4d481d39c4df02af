# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads from an API host that has a quorum. One without it still answers, with the configuration that it saw last."""

from __future__ import annotations

from typing import Any

from ..common.propstring import parse_bool
from .errors import NoQuorum, PermissionDenied
from .session import Session

_VALID_S = 30.0
"""Seconds for which a host keeps counting as quorate. A write that it refuses meanwhile changes the host."""


def has_quorum(session: Session) -> bool:
    """Whether the API host has a quorum now. ``/cluster/status`` keeps an old answer (docs/proxmox-ve.md §10)."""
    return any(parse_bool(row.get("quorate")) for row in session.get("/cluster/ha/status/current"))


def get_with_quorum(session: Session, path: str, *, fresh: float = 0.0) -> Any:
    """Return the answer of the first API host that has a quorum, and go on with that host.

    :raises NoQuorum: none of the hosts that answer has one.
    """
    for _host in session.connection.hosts:
        if not _counts_as_quorate(session):
            session.rotate()
            continue
        host = session.host
        answer = session.get(path, fresh=fresh)
        if session.host == host or _counts_as_quorate(session):
            return answer
        fresh = 0.0
    raise NoQuorum(
        "No API host that answers has a quorum, so what it says of unfinished work may be out of date. Bring back a"
        " majority of the nodes, or add one of them to api_host."
    )


def _counts_as_quorate(session: Session) -> bool:
    """Return whether the API host has a quorum. A user without Sys.Audit cannot tell, and has to trust it."""
    host, seen_at = session.quorum_seen
    now = session.clock.monotonic()
    if host == session.host and now - seen_at < _VALID_S:
        return True
    try:
        is_quorate = has_quorum(session)
    except PermissionDenied:
        is_quorate = True
    session.quorum_seen = (session.host if is_quorate else "", now)
    return is_quorate
