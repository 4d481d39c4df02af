# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Speed and MTU of the links that migrations use, against what the administrator requires."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from ..common.quantity import format_short_list
from ..model.cluster.thresholds import Thresholds
from ..model.state import ClusterState
from .finding import Finding, Kind, Severity
from .migration_network import CheckedNetwork, NetworkPlace, check_network_on_nodes, node_network
from .scope import Scope
from .unjudged import NOT_JUDGED

SPEED = Kind("link-speed", Severity.BLOCK, "use a faster port, or lower migration_network_min_speed")
MTU = Kind("link-mtu", Severity.BLOCK, "set the MTU on the interface and on the switch")

PortSpeeds = Mapping[str, Mapping[str, "int | None"]]
"""Mbit/s by node and port, None if a port does not report it. Nodes without a shell are missing."""


@dataclass(frozen=True, slots=True)
class Link:
    """The connection of a node to a network.

    :ivar mbit: the speed of the link in Mbit/s; None if it is unknown.
    :ivar asked: whether the node was asked for its speeds through a shell.
    """

    node: str
    interface: str
    mtu: int
    mbit: int | None
    asked: bool


def link_of(place: NetworkPlace, speeds: PortSpeeds) -> Link:
    """Return the interface, MTU and speed of a node's link to a network.

    A migration is one connection, and goes through one port of a bond: the slowest port counts.
    """
    ports = speeds.get(place.node, {})
    known = [mbit for port in place.ports if (mbit := ports.get(port))]
    return Link(
        place.node, interface=place.interface, mtu=place.mtu, mbit=min(known, default=None), asked=place.node in speeds
    )


def migration_ports(state: ClusterState, node: str) -> tuple[str, ...]:
    """Return the physical ports through which migrations reach a node; none if they are unknown."""
    facts = state.facts(node)
    network = state.options.migration_network if state.options is not None else None
    return ports_in_network(state, node, network or facts.address) if facts is not None else ()


def ports_in_network(state: ClusterState, node: str, network: str | None) -> tuple[str, ...]:
    """Return the physical ports below a node's address in a network, or below that very address."""
    facts = state.facts(node)
    if facts is None or not network:
        return ()
    try:
        places = check_network_on_nodes(network, [node_network(facts)]).places
    except ValueError:
        return ()
    return places[0].ports if places else ()


def known_link_mbit(state: ClusterState, thresholds: Thresholds, ends: Iterable[str] = ()) -> float:
    """Return the speed that the user has given, or else the slowest that a node has told; 0 if it is unknown.

    :param ends: the only nodes that count. One that has not told its speed is taken to be as the slowest of all.
    """
    told = {facts.name: facts.network.link_mbit for facts in state.node_facts if facts.network.link_mbit}
    slowest = min(told.values(), default=0)
    return thresholds.link_mbit or min((told.get(node, slowest) for node in ends), default=slowest)


def check_link_minimums(links: Iterable[Link], required: Thresholds) -> Iterator[Finding]:
    """Report links that are too slow or have too small an MTU. An unknown speed has the evidence ``unknown``."""
    for link in links:
        name = f"{link.interface} of {link.node}"
        if link.mbit is None and required.min_link_mbit:
            yield SPEED.found(
                f"unknown speed of {name}, but {required.min_link_mbit:.0f} Mbit/s are required",
                "accept link-speed, because ethtool does not report it either"
                if link.asked
                else "add the node to migration_network_nodes to ask ethtool, or accept link-speed",
                node=link.node,
                interface=link.interface,
                wanted=int(required.min_link_mbit),
                unknown=True,
            )
        elif link.mbit is not None and link.mbit < required.min_link_mbit:
            yield SPEED.found(
                f"{name} has {link.mbit} Mbit/s, but {required.min_link_mbit:.0f} are required",
                node=link.node,
                interface=link.interface,
                wanted=int(required.min_link_mbit),
                found=link.mbit,
            )
        if link.mtu < required.min_link_mtu:
            yield MTU.found(
                f"{name} has an MTU of {link.mtu}, but {required.min_link_mtu:.0f} is required",
                node=link.node,
                interface=link.interface,
                wanted=int(required.min_link_mtu),
                found=link.mtu,
            )


def check_unknown_links(proof: CheckedNetwork, required: Thresholds) -> Iterator[Finding]:
    """Report nodes whose link cannot be compared with what is required, because the API does not list it."""
    if proof.unplaced and (required.min_link_mbit or required.min_link_mtu):
        yield NOT_JUDGED.found(
            f"the links of {format_short_list(proof.unplaced)} in {proof.network} could not be read: the API does not"
            " list them",
            "add the nodes to the inventory, with SSH as root",
            parts=["links"],
            privileges=[],
        )


def check_links(scope: Scope) -> Iterator[Finding]:
    """Report links of migration and replication that are below the required speed or MTU.

    For a move, this is only a warning.
    """
    if not scope.thresholds.min_link_mbit and not scope.thresholds.min_link_mtu:
        return
    networks = list(_checked_networks(scope))
    for checked in networks:
        yield from check_unknown_links(checked, scope.thresholds)
    used = dict.fromkeys(link_of(place, scope.port_speeds) for checked in networks for place in checked.places)
    unknown = []
    for finding in check_link_minimums(used, scope.thresholds):
        if finding.evidence.get("unknown"):
            unknown.append(f"{finding.evidence['interface']} of {finding.node}")
        else:
            yield finding if scope.only_nodes is None else replace(finding, severity=Severity.WARN)
    if unknown:
        yield NOT_JUDGED.found(
            f"the speed of {format_short_list(unknown)} could not be read: only ethtool on the node knows it",
            "run the playbook audit with SSH to the nodes as root, and check that ethtool reports a speed there",
            parts=["links"],
            privileges=[],
        )


def _checked_networks(scope: Scope) -> Iterator[CheckedNetwork]:
    """Yield the result of checking each node's migration and replication network."""
    options = scope.state.options
    if options is None:
        return
    for facts in scope.facts():
        # Without a network of its own, traffic goes to the address that the cluster has for the node.
        networks = (options.migration_network or facts.address, options.replication_network or facts.address)
        for network in dict.fromkeys(networks):
            if network:
                yield check_network_on_nodes(network, [node_network(facts)])
