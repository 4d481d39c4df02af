# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The migration network: each node needs one address in it, away from corosync (docs/proxmox-ve.md §5.1).

Proxmox VE checks none of this when the network is set. The next migration fails, or it delays corosync on a shared link
until nodes lose contact with each other and are fenced.

Proxmox VE asks the kernel of the target. A finding that only rests on the list of the API has the evidence ``unsure``.
"""

from __future__ import annotations

import contextlib
import ipaddress
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace

from ..common.grouped import group_by_key
from ..common.propstring import natural_sort_key
from ..common.quantity import format_short_list
from ..model.cluster.node_facts import NodeFacts
from ..model.cluster.options import ClusterOptions
from ..model.moves.move import MoveFacts
from ..model.network.interfaces import Interface, NetworkEvidence, addresses_in_network, effective_mtu
from ..model.state import ClusterState
from .finding import Finding, Kind, Severity
from .network import how_to_apply, how_to_be_sure
from .scope import Scope

UNPROVEN = Kind("network-unproven", Severity.BLOCK)
NO_ADDRESS = Kind("network-no-address", Severity.BLOCK)
MANY = Kind(
    "network-many-addresses",
    Severity.BLOCK,
    "move the other addresses, such as a floating one, to another network, or choose a smaller network that holds only"
    " one address of each node",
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
    "network-unset",
    Severity.INFO,
    "set a migration network (role migration_network), or a bandwidth limit for migrations in the datacenter options",
)
INSECURE = Kind(
    "network-insecure",
    Severity.WARN,
    "set the type to secure, or declare the network as isolated if nobody else can listen to it",
)
SLOW = Kind(
    "network-secure-slow",
    Severity.INFO,
    "migrate several guests at the same time, or set the type to insecure if nobody else can listen to the network",
)

FAST = 20_000
"""Link speed in Mbit/s from which encryption limits a migration."""
_WITHOUT_WIRE = ("loopback", "dummy")
"""Types of interfaces on which a routed network keeps the address of a node."""


@dataclass(frozen=True, slots=True)
class NodeNetwork:
    """The network interfaces and corosync links of a node.

    :ivar interfaces: the interfaces of the node; None if they could not be read, for the reason in ``why``.
    :ivar links: corosync's addresses of the node, link 0 first.
    :ivar hidden: whether bridges may be missing from the list, because the user lacks a privilege.
    """

    node: str
    interfaces: tuple[Interface, ...] | None
    links: tuple[str, ...] = ()
    why: str = ""
    hidden: bool = False
    evidence: NetworkEvidence = field(default_factory=NetworkEvidence)
    is_offline: bool = False


@dataclass(frozen=True, slots=True)
class NetworkPlace:
    """The interface and address with which a node is in a network.

    :ivar ports: the physical ports below the interface.
    """

    node: str
    interface: str
    address: str
    mtu: int
    ports: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class CheckedNetwork:
    """The verdict on a network.

    :ivar places: the interface and address of each node that has exactly one address in the network.
    :ivar unplaced: nodes that have an address too, but on an unknown interface.
    """

    network: str
    places: tuple[NetworkPlace, ...]
    findings: tuple[Finding, ...]
    unplaced: tuple[str, ...] = ()


def check_network_on_nodes(network: str, nodes: Iterable[NodeNetwork], *, is_in_use: bool = False) -> CheckedNetwork:
    """Check that each node has exactly one address in a network, apart from corosync, with one MTU.

    :param network: a CIDR without host bits.
    :param is_in_use: whether the network is set already. A node that is offline is then only a warning.
    """
    wanted = ipaddress.ip_network(network, strict=False)
    places: list[NetworkPlace] = []
    findings: list[Finding] = []
    unplaced: list[str] = []
    for node in sorted(nodes, key=lambda item: natural_sort_key(item.node)):
        if node.interfaces is None:
            unread = _unread_node_finding(node, network)
            findings.append(replace(unread, severity=Severity.WARN) if is_in_use and node.is_offline else unread)
            continue
        found = _active_addresses(network, node)
        if problem := _address_problem(network, node):
            findings.append(problem)
        elif found:
            # In a routed mesh, several interfaces have the address.
            wired = [pair for pair in found if pair[0].type not in _WITHOUT_WIRE] or found
            places.append(_network_place(node, wired))
            findings += _check_prefix_and_overlap(wanted, *wired[0], node)
        else:
            unplaced.append(node.node)
        in_network = list(_check_corosync_links(wanted, node))
        findings += in_network or _check_corosync_ports(network, node)
    findings += _check_equal_mtus(network, places)
    return CheckedNetwork(network, tuple(places), tuple(findings), unplaced=tuple(unplaced))


def spare_networks(nodes: Iterable[NodeNetwork]) -> list[str]:
    """Return the networks that migrations could have to themselves.

    All nodes that were read are in them, on other ports than those of corosync's link 0 and of the default gateway.
    """
    known = [node for node in nodes if node.interfaces is not None]
    common = set.intersection(*map(_networks_on_spare_ports, known)) if known else set()
    return [
        network
        for network in sorted(common)
        if all(item.severity is not Severity.BLOCK for item in check_network_on_nodes(network, known).findings)
    ]


def _networks_on_spare_ports(node: NodeNetwork) -> set[str]:
    interfaces = node.interfaces or ()
    busy = (item for item in interfaces if item.gateways or any(map(item.within, node.links[:1])))
    busy_ports = {port for item in busy for port in physical_ports(item, interfaces)}
    # A bridge without ports leads to no other node.
    wired = (item for item in interfaces if item.active and (item.ports or not item.bridge))
    spare = (item for item in wired if busy_ports.isdisjoint(physical_ports(item, interfaces)))
    found = set()
    for address in (address for item in spare for address in item.addresses):
        with contextlib.suppress(ValueError):
            found.add(str(ipaddress.ip_interface(address).network))
    return found


def is_in_doubt(network: str, node: NodeNetwork) -> bool:
    """Return whether a node seems to have no single address in a network, and more evidence could change that."""
    problem = _address_problem(network, node)
    return problem is not None and bool(problem.evidence["unsure"])


def block_if_unsure(finding: Finding) -> Finding:
    """Return an unsure finding as a blocking one, unless DHCP explains the doubt.

    This is for a network that is about to be set: a wrong one breaks every migration and replication.
    """
    if not finding.evidence.get("unsure") or finding.evidence.get("dhcp"):
        return finding
    remedy = f"{finding.remedy}. If you know that it has exactly one, accept {finding.id}"
    return replace(finding, severity=Severity.BLOCK, remedy=remedy)


def check_kernel_was_asked(nodes: Iterable[NodeNetwork]) -> Iterator[Finding]:
    """Report nodes whose kernel could not be asked before a network is set."""
    names = [node.node for node in nodes if node.interfaces is not None and not node.evidence.from_kernel]
    if names:
        yield UNPROVEN.found(
            f"only the configuration of {format_short_list(names)} could be read, which does not show a floating"
            " address or an edit that was never loaded",
            "add the nodes to the inventory, with SSH, and check the network with migration_network_info",
            severity=Severity.WARN,
            nodes=names,
        )


def _without_prefix(address: str) -> str:
    return address.partition("/")[0]


def _active_addresses(network: str, node: NodeNetwork) -> list[tuple[Interface, str]]:
    """Return a node's active addresses in a network, each with its interface."""
    found = [(item, address) for item in node.interfaces or () if item.active for address in item.within(network)]
    return [(item, address) for item, address in found if _without_prefix(address) not in node.evidence.unapplied]


def _address_problem(network: str, node: NodeNetwork) -> Finding | None:
    """Return a finding if a node does not have exactly one address in the network; else None.

    Proxmox VE allows the same address on several interfaces.
    """
    found = _active_addresses(network, node)
    addresses = {_without_prefix(address) for _item, address in found}
    if len(addresses) > 1:
        return _many_addresses_finding(node, network, found)
    if node.evidence.from_kernel:
        return None if addresses else _no_address_finding(node, network)
    if addresses_in_network(network, node.evidence.failed):
        return _failed_lookup_finding(node, network)
    if addresses:
        return None
    list_is_silent = not any(item.within(network) for item in node.interfaces or ())
    if list_is_silent and addresses_in_network(network, (*node.evidence.fabrics, *node.evidence.reached)):
        return None
    return _no_address_finding(node, network)


def _network_place(node: NodeNetwork, found: list[tuple[Interface, str]]) -> NetworkPlace:
    """Return a node's interface, address, MTU and physical ports in the network."""
    everything = node.interfaces or ()
    first, address = found[0]
    return NetworkPlace(
        node.node,
        interface=first.name,
        address=_without_prefix(address),
        mtu=min(effective_mtu(item, everything) for item, _address in found),
        ports=tuple(sorted({port for item, _address in found for port in physical_ports(item, everything)})),
    )


def _unread_node_finding(node: NodeNetwork, network: str) -> Finding:
    """Return the finding for a node whose interfaces could not be read."""
    return UNPROVEN.found(
        f"it is unknown whether {node.node} has an address in {network} ({node.why})",
        f"bring {node.node} back, or remove it from the cluster if it is gone for good",
        node=node.node,
        network=network,
    )


def _no_address_finding(node: NodeNetwork, network: str) -> Finding:
    """Return the finding for a node without an address in the network, with the likely cause."""
    listed = node.interfaces or ()
    unsure = not node.evidence.from_kernel
    unapplied = addresses_in_network(network, node.evidence.unapplied)
    down = [(item.name, address) for item in listed if not item.active for address in item.within(network)]
    dynamic: list[str] = []
    if unsure and not unapplied:
        dynamic = [item.name for item in listed if item.active and item.dynamic]
    remedy = f"give one interface of {node.node} an address there, or choose another network"
    if unapplied:
        why = f" ({unapplied[0]} is configured, but not applied)"
        remedy = how_to_apply(node.node, node.evidence)
    elif down:
        name, address = down[0]
        why = f" ({name} has {address} but is not active)"
        remedy = f"activate {name} on {node.node} (ifup {name})"
    elif not unsure:
        why = ""
    elif node.hidden:
        why = " that this user can see; bridges are only visible with SDN.Audit on /sdn/zones/localnetwork"
    elif dynamic:
        why = f" in its configuration, which does not show addresses that {', '.join(dynamic)} got by DHCP"
    else:
        why = " in /etc/network/interfaces, and it is unsure whether it has one from elsewhere"
        remedy = f"{remedy}. {how_to_be_sure(node.node)}"
    return NO_ADDRESS.found(
        f"{node.node} has no address in {network}{why}",
        remedy,
        severity=Severity.WARN if unsure and not unapplied else None,
        node=node.node,
        network=network,
        addresses=sorted(address for item in listed for address in item.addresses),
        unsure=unsure,
        dhcp=dynamic,
    )


def _failed_lookup_finding(node: NodeNetwork, network: str) -> Finding:
    """Return the warning for a node whose address a migration has just failed to get."""
    return NO_ADDRESS.found(
        f"a migration has just failed when it asked {node.node} for its address in {network}, and it is unsure whether"
        " the node has exactly one there",
        f"look for a missing or a floating address on {node.node}. {how_to_be_sure(node.node)}",
        severity=Severity.WARN,
        node=node.node,
        network=network,
        unsure=True,
    )


def _many_addresses_finding(node: NodeNetwork, network: str, found: list[tuple[Interface, str]]) -> Finding:
    listed = sorted(f"{address} on {item.name}" for item, address in found)
    unsure = not node.evidence.from_kernel
    doubt = " (it is unsure whether all of them are in effect)" if unsure else ""
    return MANY.found(
        f"{node.node} has several addresses in {network}: {', '.join(listed)}{doubt}",
        severity=Severity.WARN if unsure else None,
        node=node.node,
        network=network,
        addresses=listed,
        unsure=unsure,
    )


def _check_prefix_and_overlap(
    wanted: ipaddress.IPv4Network | ipaddress.IPv6Network, chosen: Interface, address: str, node: NodeNetwork
) -> Iterable[Finding]:
    """Report a node's address whose subnet is smaller than the network, or overlaps another one."""
    subnet = ipaddress.ip_interface(address).network
    if subnet.prefixlen == subnet.max_prefixlen:
        # A single address is reached by routes, which the list does not show.
        return
    if subnet.prefixlen > wanted.prefixlen:
        yield PREFIX.found(
            f"{chosen.name} of {node.node} is in {subnet}, which is only a part of {wanted}: it may not reach the"
            " other nodes",
            node=node.node,
            network=str(wanted),
            interface=chosen.name,
            own=str(subnet),
        )
    for item in node.interfaces or ():
        for other in item.addresses:
            network = ipaddress.ip_interface(other).network
            if (
                item is chosen
                or not item.active
                or network == subnet
                or _without_prefix(other) == _without_prefix(address)
            ):
                continue
            if network.version == subnet.version and network.overlaps(subnet):
                yield OVERLAP.found(
                    f"{item.name} of {node.node} ({other}) overlaps with {chosen.name} ({address}): migrations may"
                    " use the wrong interface",
                    node=node.node,
                    interfaces=sorted([item.name, chosen.name]),
                )


def _check_corosync_links(
    wanted: ipaddress.IPv4Network | ipaddress.IPv6Network, node: NodeNetwork
) -> Iterable[Finding]:
    """Report corosync links of a node that lie in the network."""
    for number, link in enumerate(node.links):
        try:
            shared = ipaddress.ip_address(link) in wanted
        except ValueError:
            continue
        if shared:
            yield COROSYNC.found(
                f"{wanted} contains corosync's link {number} of {node.node} ({link}): a migration that saturates it"
                " delays corosync, and nodes with HA services may be fenced",
                severity=None if number == 0 else Severity.WARN,
                node=node.node,
                network=str(wanted),
                link=number,
                address=link,
            )


def ports_shared_with_corosync(network: str, node: NodeNetwork) -> list[str]:
    """Return the physical ports that a network shares with corosync; none if one of its links avoids them."""
    ports = _ports_below(network, node)
    shared = [ports & _ports_below(link, node) for link in node.links]
    return sorted(set().union(*shared)) if all(shared) else []


def _ports_below(network: str, node: NodeNetwork) -> set[str]:
    """Return the physical ports below a node's addresses in a network, or below that very address."""
    found = _active_addresses(network, node)
    return {port for item, _address in found for port in physical_ports(item, node.interfaces or ())}


def _check_corosync_ports(network: str, node: NodeNetwork) -> Iterable[Finding]:
    """Report a network that is only apart from corosync by its addresses, such as a VLAN on the same card."""
    if ports := ports_shared_with_corosync(network, node):
        yield COROSYNC.found(
            f"{network} shares {', '.join(ports)} of {node.node} with corosync, which has no link on another port: a"
            " migration that saturates it delays corosync, and nodes with HA services may be fenced",
            "give corosync a link on another port, or use a network on another port. Until then, limit the bandwidth",
            severity=Severity.WARN,
            node=node.node,
            network=network,
            link=0,
            address=node.links[0],
            ports=ports,
        )


def _check_equal_mtus(network: str, places: list[NetworkPlace]) -> Iterable[Finding]:
    """Report that the MTU in the network differs between nodes."""
    by_mtu = group_by_key((place.mtu, place.node) for place in places)
    if len(by_mtu) > 1:
        listed = "; ".join(f"{mtu} on {', '.join(names)}" for mtu, names in sorted(by_mtu.items()))
        yield MTU.found(
            f"the MTU in {network} differs between nodes: {listed}",
            mtu={str(mtu): names for mtu, names in sorted(by_mtu.items())},
        )


def physical_ports(interface: Interface, everything: tuple[Interface, ...]) -> tuple[str, ...]:
    """Return the physical ports of an interface, which determine its speed."""
    known = {item.name: item for item in everything}
    below = interface.ports
    if not below and interface.raw_device:
        below = (interface.raw_device,)
    if not below and "." in interface.name:
        below = (interface.name.partition(".")[0],)
    if not below:
        return (interface.name,)
    found: set[str] = set()
    for name in below:
        # A VLAN on a port of a bridge is named after it.
        item = known.get(name) or known.get(name.partition(".")[0])
        if item is None or item is interface:
            found.add(name)
        else:
            found.update(physical_ports(item, everything))
    return tuple(sorted(found))


# ---------------------------------------------------------------- in use


def check_target_address(move: MoveFacts) -> Iterator[Finding]:
    """Report a target that lacks a single address in the migration network.

    The source does not need one.
    """
    options = move.state.options
    network = options.migration_network if options is not None else None
    if network is None:
        return
    # Cached, because a plan asks this for each guest.
    known: dict[str, list[Finding]] = move.state.indexes.setdefault(check_target_address, {})
    if move.target.name not in known:
        known[move.target.name] = list(_check_node_address(move.state, network, move.target.name))
    if move.target.online:
        yield from known[move.target.name]


def _check_node_address(state: ClusterState, network: str, node: str) -> Iterator[Finding]:
    """Report a node that lacks a single address in the network; only warn if that is unsure."""
    facts = state.facts(node)
    if facts is None or not facts.online or facts.interfaces is None or not state.knows("node_facts.interfaces", node):
        return
    if problem := _address_problem(network, node_network(facts)):
        # Proxmox VE asks for the address before it touches the guest, so trying does no harm.
        yield replace(problem, severity=Severity.WARN) if problem.evidence["unsure"] else problem


_ADDRESS_PROBLEMS = frozenset({NO_ADDRESS.id, MANY.id})


def check_cluster_networks(scope: Scope) -> Iterator[Finding]:
    """Report problems of the networks that are set for migration and replication, or that none is."""
    options = scope.state.options
    if options is None:
        return
    yield from _check_transport_types(scope, options)
    for name in options.networks:
        yield from _check_network_in_use(scope, name)
    if options.migration_network is None:
        yield from _check_unset_network(scope, options)


def _check_transport_types(scope: Scope, options: ClusterOptions) -> Iterator[Finding]:
    """Report unencrypted migration or replication, and encryption that slows down a fast link."""
    transports = {"migration": (options.migration_type, options.migration_network)}
    replication = (options.replication_type, options.replication_network)
    if scope.state.replication_jobs and replication != transports["migration"]:
        transports["replication"] = replication
    for key, (kind, name) in transports.items():
        where = f"over {name}" if name else "over the cluster network"
        if kind == "insecure" and not scope.isolated:
            yield INSECURE.found(f"{key} sends memory and disks unencrypted {where}", key=key, network=name)
        elif kind == "secure" and key == "migration" and scope.thresholds.link_mbit >= FAST:
            yield SLOW.found(
                f"{key} is encrypted {where}, a link of {scope.thresholds.link_mbit / 1000:g} Gbit/s",
                network=name,
                link_mbit=scope.thresholds.link_mbit,
            )


def _check_network_in_use(scope: Scope, name: str) -> Iterator[Finding]:
    """Check a network that is already set, with severities that suit a working cluster."""
    state = scope.state
    nodes = [
        node_network(facts)
        for facts in scope.facts()
        if state.knows("node_facts.interfaces", facts.name) or not facts.online
    ]
    for finding in check_network_on_nodes(name, nodes).findings:
        severity = finding.severity
        if finding.id == UNPROVEN.id:
            severity = Severity.INFO
        elif finding.id in _ADDRESS_PROBLEMS and scope.only_nodes is not None:
            # Targets of a move are judged with that move.
            severity = Severity.WARN
        elif finding.id == COROSYNC.id:
            # A risk, but the cluster already works this way.
            is_serious = scope.only_nodes is None or severity is Severity.BLOCK
            severity = Severity.WARN if is_serious else Severity.INFO
        yield replace(finding, severity=severity)


def _check_unset_network(scope: Scope, options: ClusterOptions) -> Iterator[Finding]:
    """Report that migrations share corosync's link, without a bandwidth limit.

    This is how Proxmox VE is installed, so only an audit warns of it.
    """
    if options.bwlimit.get("migration", options.bwlimit.get("default")):
        return
    shared = {
        facts.name: facts.address for facts in scope.facts() if facts.address and facts.address in facts.links[:1]
    }
    if shared and scope.state.knows("node_facts.links"):
        yield UNSET.found(
            "a large migration can delay corosync, because no migration network is set and both use the same link",
            severity=Severity.WARN if scope.state.ha_resources and scope.only_nodes is None else None,
            addresses=shared,
        )


def node_network(facts: NodeFacts) -> NodeNetwork:
    """Return the network details of a node from its facts."""
    return NodeNetwork(
        facts.name,
        interfaces=facts.interfaces if facts.online else None,
        links=facts.links,
        why="it is offline or cannot be read",
        evidence=facts.network,
    )
