# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The speed of the links that migrations use. The API does not know it, so a few shells are asked."""

from __future__ import annotations

from dataclasses import replace

from ...api.session import Session
from ...checks.corosync_link import exposed_nodes
from ...checks.links import migration_ports
from ...model.state import ClusterState
from ...planning.placement.flooding import may_copy_for_long
from ..node.host import Host, Output, ask_nodes
from ..node.links import parse_port_speed

MOST_NODES = 4
"""The nodes of a cluster are mostly wired alike, and each costs a login. If they differ, all are asked."""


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
    for count, (name, outputs) in enumerate(answers, 1):
        # A migration is one connection, and goes through one port of a bond.
        if known := [mbit for output in outputs if (mbit := parse_port_speed(output.text))]:
            speeds[name] = min(known)
        if count == MOST_NODES and len(set(speeds.values())) < 2 and not _may_need_limit(state, first):
            break
    if not speeds:
        return state
    facts = (
        replace(item, network=replace(item.network, link_mbit=speeds[item.name])) if item.name in speeds else item
        for item in state.node_facts
    )
    return replace(state, node_facts=tuple(facts))


def _may_need_limit(state: ClusterState, source: str) -> bool:
    """Return whether migrations may get a limit, which is only safe if it knows the link of their target."""
    exposed = exposed_nodes(state, [source] if source else [node.name for node in state.nodes])
    return may_copy_for_long(state, [guest for guest in state.guests if guest.node in exposed and not guest.managed])
