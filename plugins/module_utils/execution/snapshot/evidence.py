# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Gathers the evidence by which migrations are planned and judged, for every command.

A command adds no evidence or finding of its own, so ``preflight``, check mode and the run agree.
"""

from __future__ import annotations

from dataclasses import replace

from ...api.session import Session
from ...model.cluster.resources import Resources
from ...model.state import ClusterState
from .collect import SnapshotParts, collect_snapshot
from .link_speeds import with_link_speeds
from .paused import as_unpaused

EARLIER_MOVES = 5
"""How many of the newest moves of each node a drain's estimate rests on. Each costs a request before the first move."""


def gather_evidence(
    session: Session, wanted: SnapshotParts, seen: Resources | None = None, *, source: str | None = ""
) -> ClusterState:
    """Return a snapshot with all that the API and the shells of the nodes show. A saved one has only a part of that.

    :param source: the node that guests leave; empty for any. None if no estimate is needed, which saves the logins.
    """
    state = collect_snapshot(session, wanted, seen)
    # Check mode gives no paused job back, and has to judge like the run.
    state = replace(state, replication_jobs=as_unpaused(session, state.replication_jobs))
    if source is None:
        return state
    return with_link_speeds(session, state, source)
