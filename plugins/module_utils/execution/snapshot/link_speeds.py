# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The speed of the links that migrations use. The API does not know it, so a few shells are asked."""

from __future__ import annotations

from dataclasses import replace

from ...api.errors import MobilityError, NotFound
from ...api.session import Session
from ...checks.links import migration_ports
from ...common.ignoring import log_ignored
from ...model.state import ClusterState
from ..node.links import parse_port_speed
from .replicas import FAILED_LOGINS

MOST_NODES = 4
"""The nodes of a cluster are mostly wired alike, and each costs a login."""


def with_link_speeds(session: Session, state: ClusterState, first: str = "") -> ClusterState:
    """Return the snapshot with the speed of the migration link of some nodes, as far as their shells tell it.

    :param first: a node that is asked in any case, such as the source of all moves.
    """
    if session.host_of is None:
        return state
    speeds: dict[str, int] = {}
    asked = failures = 0
    for node in sorted(state.nodes, key=lambda item: item.name != first):
        ports = migration_ports(state, node.name) if node.online else ()
        if asked == MOST_NODES or failures == FAILED_LOGINS or not ports:
            continue
        try:
            outputs = session.host_of(session, node.name).run(*(("ethtool", port) for port in ports))
        except MobilityError as error:
            log_ignored(error)
            # A node that the inventory lacks has cost no time.
            failures += not isinstance(error, NotFound)
            continue
        asked += 1
        # A migration is one connection, and goes through one port of a bond.
        if known := [mbit for output in outputs if (mbit := parse_port_speed(output.text))]:
            speeds[node.name] = min(known)
    if not speeds:
        return state
    facts = (
        replace(item, network=replace(item.network, link_mbit=speeds[item.name])) if item.name in speeds else item
        for item in state.node_facts
    )
    return replace(state, node_facts=tuple(facts))
