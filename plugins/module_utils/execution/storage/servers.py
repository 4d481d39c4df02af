# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a guest that is shut down to move its disks serves a storage of other guests.

The guests of the cluster are only read if it does.
"""

from __future__ import annotations

from dataclasses import replace

from ...api import read
from ...api.session import Session
from ...checks.finding import Finding
from ...checks.storage_servers import check_guest_shutdown
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.state import ClusterState
from ...model.verdicts.storage_servers import storages_served_by_guest
from ..snapshot.agents import AgentAddresses
from ..snapshot.collect import SnapshotParts, collect_snapshot

_PARTS = frozenset({"nodes", "guests", "guest_configs"})


def judge_shutdown(session: Session, guest: Guest, config: GuestConfig) -> list[Finding]:
    """Return the findings about guests that lose their disks while this guest, which runs, is off."""
    guest = replace(guest, status="running")
    storages, addresses = tuple(read.storages(session)), AgentAddresses(session, (guest,))
    alone = ClusterState(guests=(guest,), guest_configs=(config,), storages=storages, agent_addresses=addresses)
    if not storages_served_by_guest(alone, guest):
        return []
    state = replace(collect_snapshot(session, SnapshotParts(_PARTS)), storages=storages, agent_addresses=addresses)
    return list(check_guest_shutdown(state, guest))
