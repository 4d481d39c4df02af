# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The migration network: each node needs one address in it, away from corosync (docs/proxmox-ve.md §5.1).

Proxmox VE checks none of this when the network is set. The next migration fails, or it delays corosync on a shared link
until nodes lose contact with each other and are fenced.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from ..model.grouped import grouped
from ..model.move import MoveFacts
from ..model.network import DEFAULT_MTU, Interface
from ..model.node_facts import NodeFacts
from ..model.options import ClusterOptions
from ..model.propstring import natural
from .finding import Finding, Kind, Severity
from .scope import Scope

UNPROVEN = Kind("network-unproven", Severity.BLOCK)
NO_ADDRESS = Kind("network-no-address", Severity.BLOCK)
MANY = Kind(
    "network-many-addresses", Severity.BLOCK, "choose a smaller network that holds only one address of each node"
)
PREFIX = Kind(
    "network-prefix",
    Severity.WARN,
    "set the same prefix length on every node, or configure the network with the prefix length of the interfaces",
)
OVERLAP = Kind("network-overlap", Severity.WARN, "use networks that do not overlap for the two interfaces")
COROSYNC = Kind(
    "network-corosync",
    Severity.BLOCK,
    "use a separate network for migrations, or move corosync's link 0 to another network",
)
MTU = Kind("network-mtu", Severity.WARN, "set the same MTU on the interfaces and on the switch")
UNSET = Kind(
    "network-unset", Severity.INFO, "set a migration network (role migration_network), or limit migrations with bwlimit"
)
INSECURE = Kind(
    "network-insecure",
    Severity.WARN,
    "set the type to secure, or declare the network as isolated if nobody else can listen to it",
)
SLOW = Kind(
    "network-secure-slow",
    Severity.INFO,
    "move several guests at the same time, or set the type to insecure if nobody else can listen to the network",
)

FAST = 20_000
"""Link speed in Mbit/s from which encryption limits a migration."""


@dataclass(frozen=True, slots=True)
class NodeNetwork:
    """Interfaces of a node; None if they could not be read, for the reason in ``why``.

    :ivar links: corosync's addresses of the node, link 0 first. :ivar hidden: bridges may be missing because a
        privilege is missing.
    """

    node: str
    interfaces: tuple[Interface, ...] | None
    links: tuple[str, ...] = ()
    why: str = ""
    hidden: bool = False


@dataclass(frozen=True, slots=True)
class NetworkPlace:
    """Where a node is in the network. ``ports``: the physical ones below its interface."""

    node: str
    interface: str
    address: str
    mtu: int
    ports: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class CheckedNetwork:
    """``places`` contains the nodes with exactly one address in ``network``."""

    network: str
    places: tuple[NetworkPlace, ...]
    findings: tuple[Finding, ...]


def prove(network: str, nodes: Iterable[NodeNetwork]) -> CheckedNetwork:
    """:param network: a CIDR without host bits."""
    wanted = ipaddress.ip_network(network, strict=False)
    places: list[NetworkPlace] = []
    findings: list[Finding] = []
    for node in sorted(nodes, key=lambda item: natural(item.node)):
        if node.interfaces is None:
            findings.append(_unproven(node, network))
            continue
        found = [(item, address) for item in node.interfaces if item.active for address in item.within(network)]
        if len(found) == 1:
            interface, address = found[0]
            place = NetworkPlace(
                node.node,
                interface=interface.name,
                address=address.partition("/")[0],
                mtu=interface.mtu or DEFAULT_MTU,
                ports=physical_ports(interface, node.interfaces),
            )
            places.append(place)
            findings += _beside(wanted, interface, address, node)
        else:
            findings.append(_several(node, network, found) if found else _none(node, network))
        findings += _corosync(wanted, node)
    findings += _mtus(network, places)
    return CheckedNetwork(network, tuple(places), tuple(findings))


def _unproven(node: NodeNetwork, network: str) -> Finding:
    return UNPROVEN.found(
        f"it is unknown whether {node.node} has an address in {network} ({node.why})",
        f"bring {node.node} back, or remove it from the cluster if it is gone for good",
        node=node.node,
        network=network,
    )


def _none(node: NodeNetwork, network: str) -> Finding:
    down = [
        f"{item.name} has {address} but is not active"
        for item in node.interfaces or ()
        if not item.active
        for address in item.within(network)
    ]
    why = f" ({down[0]})" if down else ""
    dynamic = [item.name for item in node.interfaces or () if item.active and item.dynamic]
    if dynamic and not down:
        why = f" in its configuration, which does not show addresses that {', '.join(dynamic)} got by DHCP"
    if node.hidden and not down:
        why = " that this user can see; bridges are only visible with SDN.Audit on /sdn/zones/localnetwork"
    return NO_ADDRESS.found(
        f"{node.node} has no address in {network}{why}",
        f"give one interface of {node.node} an address there, or choose another network",
        severity=Severity.WARN if dynamic else None,
        node=node.node,
        network=network,
        addresses=sorted(address for item in node.interfaces or () for address in item.addresses),
    )


def _several(node: NodeNetwork, network: str, found: list[tuple[Interface, str]]) -> Finding:
    listed = sorted(f"{address} on {item.name}" for item, address in found)
    return MANY.found(
        f"{node.node} has several addresses in {network}: {', '.join(listed)}",
        node=node.node,
        network=network,
        addresses=listed,
    )


def _beside(
    wanted: ipaddress.IPv4Network | ipaddress.IPv6Network, chosen: Interface, address: str, node: NodeNetwork
) -> Iterable[Finding]:
    """Return possible problems of a node that has exactly one address in the network."""
    own = ipaddress.ip_interface(address).network
    if own.prefixlen > wanted.prefixlen:
        yield PREFIX.found(
            f"{chosen.name} of {node.node} is in {own}, which is only a part of {wanted}: it may not reach the"
            " other nodes",
            node=node.node,
            network=str(wanted),
            interface=chosen.name,
            own=str(own),
        )
    for item in node.interfaces or ():
        for other in item.addresses:
            network = ipaddress.ip_interface(other).network
            if item is chosen or not item.active or network.version != wanted.version or network == own:
                continue
            if network.overlaps(own):
                yield OVERLAP.found(
                    f"{item.name} of {node.node} ({other}) overlaps with {chosen.name} ({address}): migrations may"
                    " use the wrong interface",
                    node=node.node,
                    interfaces=sorted([item.name, chosen.name]),
                )


def _corosync(wanted: ipaddress.IPv4Network | ipaddress.IPv6Network, node: NodeNetwork) -> Iterable[Finding]:
    for number, link in enumerate(node.links):
        try:
            inside = ipaddress.ip_address(link) in wanted
        except ValueError:
            continue
        if inside:
            yield COROSYNC.found(
                f"{wanted} contains corosync's link {number} of {node.node} ({link}): a migration that saturates it"
                " delays corosync, and nodes with HA services may be fenced",
                severity=None if number == 0 else Severity.WARN,
                node=node.node,
                network=str(wanted),
                link=number,
                address=link,
            )


def _mtus(network: str, places: list[NetworkPlace]) -> Iterable[Finding]:
    by_mtu = grouped((place.mtu, place.node) for place in places)
    if len(by_mtu) > 1:
        listed = "; ".join(f"{mtu} on {', '.join(names)}" for mtu, names in sorted(by_mtu.items()))
        yield MTU.found(
            f"the MTU in {network} differs between nodes: {listed}",
            mtu={str(mtu): names for mtu, names in sorted(by_mtu.items())},
        )


def physical_ports(interface: Interface, everything: tuple[Interface, ...]) -> tuple[str, ...]:
    """Return the physical ports of an interface, which determine its speed."""
    known = {item.name: item for item in everything}
    below = interface.ports or ((interface.raw_device,) if interface.raw_device else ())
    if not below and "." in interface.name:
        below = (interface.name.partition(".")[0],)
    found: set[str] = set()
    for name in below:
        # A VLAN on a port of a bridge is named after it.
        item = known.get(name) or known.get(name.partition(".")[0])
        found |= set(physical_ports(item, everything)) if item is not None and item is not interface else {name}
    return tuple(sorted(found)) if below else (interface.name,)


# ---------------------------------------------------------------- in use


def address_of_target(move: MoveFacts) -> Iterator[Finding]:
    """Check the migration address of the target. The source does not need one."""
    options = move.state.options
    network = options.migration_network if options is not None else None
    if network is None or move.state.migration_addresses.get(move.target.name) in (None, 1):
        return
    facts = move.state.facts(move.target.name)
    if facts is None or not move.target.online or not move.state.knows("node_facts.interfaces", facts.name):
        return
    yield from (item for item in prove(network, [node_network(facts)]).findings if item.id in _NEEDED)


_NEEDED = frozenset({NO_ADDRESS.id, MANY.id})


def network(scope: Scope) -> Iterator[Finding]:
    """Check the configured networks and their use."""
    options = scope.state.options
    if options is None:
        return
    yield from _types(scope, options)
    for name in sorted({item for item in (options.migration_network, options.replication_network) if item}):
        yield from _in_use(scope, name)
    if options.migration_network is None:
        yield from _unset(scope)


def _types(scope: Scope, options: ClusterOptions) -> Iterator[Finding]:
    ways = {"migration": (options.migration_type, options.migration_network)}
    if scope.state.replication_jobs and (options.replication_type, options.replication_network) != ways["migration"]:
        ways["replication"] = (options.replication_type, options.replication_network)
    for key, (kind, name) in ways.items():
        where = f"over {name}" if name else "over the cluster network"
        if kind == "insecure" and not scope.isolated:
            yield INSECURE.found(f"{key} sends memory and disks unencrypted {where}", key=key, network=name)
        elif kind == "secure" and key == "migration" and scope.thresholds.link_mbit >= FAST:
            yield SLOW.found(
                f"{key} is encrypted {where}, a link of {scope.thresholds.link_mbit / 1000:g} Gbit/s",
                network=name,
                link_mbit=scope.thresholds.link_mbit,
            )


def _in_use(scope: Scope, name: str) -> Iterator[Finding]:
    state = scope.state
    nodes = [
        node_network(facts)
        for facts in scope.facts()
        if state.knows("node_facts.interfaces", facts.name) or not facts.online
    ]
    for finding in prove(name, nodes).findings:
        severity = finding.severity
        if finding.id == UNPROVEN.id:
            severity = Severity.INFO
        elif finding.id in _NEEDED and scope.only_nodes is not None:
            # Targets of a move are judged with that move.
            severity = Severity.WARN
        elif finding.id == COROSYNC.id:
            # A risk, but the cluster already works this way.
            severity = Severity.WARN
        yield replace(finding, severity=severity)


def _unset(scope: Scope) -> Iterator[Finding]:
    shared = {
        facts.name: facts.address for facts in scope.facts() if facts.address and facts.address in facts.links[:1]
    }
    if shared and scope.state.knows("node_facts.links"):
        yield UNSET.found(
            "no migration network is set, so migrations go over corosync's first link",
            severity=Severity.WARN if scope.state.ha_resources else None,
            addresses=shared,
        )


def node_network(facts: NodeFacts) -> NodeNetwork:
    return NodeNetwork(
        facts.name,
        interfaces=facts.interfaces if facts.online else None,
        links=facts.links,
        why="it is offline or cannot be read",
    )
