# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads what the checks need to know about a guest that is shut down to move its disks.

The other guests of the cluster are only read if it serves a storage.
"""

from __future__ import annotations

from dataclasses import replace

from ...api.session import Session
from ...checks.finding import Finding
from ...checks.judge import judge_shutdown
from ...model.cluster.resources import Guest
from ...model.moves.shutdown import GuestShutdown, Occasion, ShutdownTerms
from ...model.state import ClusterState
from ...model.verdicts.storage_servers import storages_served_by_guest
from ..locate import read_resources
from ..snapshot.collect import FOR_SHUTDOWNS, FOR_STARTS, SnapshotParts, collect_snapshot

_FRESH_S = 10.0


def judge_shutdown_for_disks(
    session: Session, guest: Guest, stop_timeout: int, known: ClusterState | None = None
) -> list[Finding]:
    """Return the findings about the shutdown of a guest that runs.

    :param known: a snapshot since which the guest's configuration has not changed. It is used if it has enough parts.
    """
    guest = replace(guest, status="running")
    state = known
    # The users of a storage that it serves may have changed, also by this run.
    if state is None or not FOR_SHUTDOWNS.issubset(state.parts) or storages_served_by_guest(state, guest):
        state = _read_state(session, guest)
    terms = ShutdownTerms(stop_timeout)
    return judge_shutdown(GuestShutdown(guest, state, Occasion.DISK_MOVE, managed=guest.managed, terms=terms))


def _read_state(session: Session, guest: Guest) -> ClusterState:
    seen = read_resources(session, _FRESH_S)
    names = FOR_SHUTDOWNS if guest.type == "qemu" or guest.managed else FOR_STARTS
    # HA may start the guest on another node.
    nodes = None if guest.managed else frozenset({guest.node})
    parts = SnapshotParts(names, nodes=nodes, configs=frozenset({guest.vmid}), all_pending=True)
    state = collect_snapshot(session, parts, seen)
    if storages_served_by_guest(state, guest):
        return collect_snapshot(session, replace(parts, nodes=None, configs=None), seen)
    return state
