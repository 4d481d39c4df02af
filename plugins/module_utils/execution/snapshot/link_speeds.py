# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The speed of the links that migrations use. The API does not know it, so a few shells are asked."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice

from ...api.session import Session
from ...checks.links import migration_ports
from ...model.state import ClusterState
from ..node.host import Host, Output, ask_nodes
from ..node.links import parse_port_speed

MOST_NODES = 4
"""The nodes of a cluster are mostly wired alike, and each costs a login."""


def with_link_speeds(session: Session, state: ClusterState, first: str = "") -> ClusterState:
    """Return the snapshot with the speed of the migration link of some nodes, as far as their shells tell it.

    :param first: a node that is asked in any case, such as the source of all moves.
    """

    def read_ports(host: Host, node: str) -> list[Output]:
        return host.run(*(("ethtool", port) for port in migration_ports(state, node)))

    nodes = sorted(state.nodes, key=lambda item: item.name != first)
    wired = (node.name for node in nodes if node.online and migration_ports(state, node.name))
    speeds: dict[str, int] = {}
    answers = ask_nodes(session, wired, read_ports, session.host_for_estimates)
    for name, outputs in islice(answers, MOST_NODES):
        # A migration is one connection, and goes through one port of a bond.
        if known := [mbit for output in outputs if (mbit := parse_port_speed(output.text))]:
            speeds[name] = min(known)
    if not speeds:
        return state
    facts = (
        replace(item, network=replace(item.network, link_mbit=speeds[item.name])) if item.name in speeds else item
        for item in state.node_facts
    )
    return replace(state, node_facts=tuple(facts))
