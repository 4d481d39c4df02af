# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a migration cuts: the way to other guests, or to the outside, over a network that ends at a node."""

from __future__ import annotations

import ipaddress
from collections.abc import Collection, Iterator

from ..common.ignoring import ignoring
from ..common.quantity import format_short_list, join_with_and
from ..model.cluster.resources import Guest
from ..model.guests.guest_config import Nic
from ..model.moves.move import Mode, MoveFacts
from ..model.state import ClusterState
from ..model.verdicts.local_networks import (
    LocalNetworks,
    Whereabouts,
    bare_addresses,
    connected_nics,
    ends_at_node,
    local_nics,
    node_addresses,
)
from .finding import Finding, Kind, Severity
from .network import about_device

SPLIT = Kind("network-split", Severity.BLOCK, "migrate them together to one node, or connect the network between nodes")
JOINED = Kind("network-joined", Severity.BLOCK, "give each of these networks a bridge or VLAN tag of its own")
UPLINK = Kind("uplink-lost", Severity.BLOCK)
_HIDDEN_PORTS = "the bridge may have ports that Proxmox VE does not list"


def check_peers_of_move(move: MoveFacts) -> Iterator[Finding]:
    """Report the guests that this one would no longer reach, unless the plan as a whole is judged for that."""
    if move.whereabouts is not None and not move.homeward:
        yield from check_peers(move.state, move.guest, move.target.name, move.whereabouts, move.arriving)


def check_peers(
    state: ClusterState, guest: Guest, target: str, others: Whereabouts, arriving: Collection[int] = ()
) -> Iterator[Finding]:
    """Report the guests that this one reaches over a network of its node, and that will not be on the target.

    Also report those of another such network that it would join there.

    :param arriving: more guests that will be there.
    """
    if not local_nics(state, guest):
        return
    networks = LocalNetworks.of(state, others.homes)
    for link in networks.links(guest):
        if link.is_needed:
            yield from _check_strangers(guest, link.nic, target, networks.strangers(guest, link.nic, target), others)
        running = (peer for peer in link.peers if peer.vmid not in others.off and peer.vmid not in arriving)
        lost = [peer for peer in running if others.going.get(peer.vmid, peer.node) != target]
        if not lost:
            continue
        found = SPLIT.found(
            f"{link.nic.bridge} ends at {guest.node}, so on {target}, {link.nic.key} of {guest.label} no longer reaches"
            f" {format_short_list([peer.label for peer in lost])}",
            severity=None if link.is_needed else Severity.WARN,
            guest=guest.vmid,
            **about_device(link.nic, target),
            peers=[peer.vmid for peer in lost],
        )
        yield found.unsure(_HIDDEN_PORTS)


def _check_strangers(
    guest: Guest, nic: Nic, target: str, strangers: Collection[Guest], others: Whereabouts
) -> Iterator[Finding]:
    """Report that two private networks of the same name would become one, with both of their gateways."""
    met = [other for other in strangers if other.vmid not in others.off and other.vmid not in others.going]
    if met:
        found = JOINED.found(
            f"{nic.bridge} is a separate network on each node, so on {target}, {nic.key} of {guest.label} would join"
            f" that of {format_short_list([other.label for other in met])}",
            guest=guest.vmid,
            **about_device(nic, target),
            peers=[other.vmid for other in met],
        )
        yield found.unsure(_HIDDEN_PORTS)


def check_uplinks(move: MoveFacts) -> Iterator[Finding]:
    """Report devices whose bridge on the target lacks the ports or the gateway that it has on the source."""
    state, guest, target = move.state, move.guest, move.target.name
    if move.homeward or move.mode is Mode.OFFLINE or guest.node == target:
        return
    for nic in connected_nics(state, guest):
        name = nic.bridge or ""
        if not ends_at_node(state, target, name):
            for gateway in _gateways_left_behind(move, nic):
                yield UPLINK.found(
                    f"the gateway of {guest.label} ({gateway}) is an address of {guest.node}, so the guest is cut off"
                    f" whenever {guest.node} is down",
                    "plan for that downtime, or give it a gateway that does not depend on one node",
                    severity=Severity.WARN,
                    **about_device(nic, target),
                    addresses=[gateway],
                )
        elif ends_at_node(state, guest.node, name):
            yield from _check_gateway(move, nic)
        elif (bridge := state.interface(guest.node, name)) is not None and bridge.ports:
            found = UPLINK.found(
                f"{nic.key} of {guest.label} is on {name}, which has no port on {target}, unlike on {guest.node}",
                f"add a port to {name} on {target}",
                severity=None if bridge.type == "bridge" else Severity.WARN,
                **about_device(nic, target),
            )
            yield found.unsure(_HIDDEN_PORTS)


def _gateways_left_behind(move: MoveFacts, nic: Nic) -> list[str]:
    """Return the guest's configured gateways that its node has in the network of a device, and the target has not."""
    if move.config is None or not move.config.gateways:
        return []
    here = bare_addresses(node_addresses(move.state, move.guest.node, nic))
    there = bare_addresses(node_addresses(move.state, move.target.name, nic))
    return sorted(here.intersection(move.config.gateways) - there)


def _check_gateway(move: MoveFacts, nic: Nic) -> Iterator[Finding]:
    """Report that a guest leaves the node that may route its traffic, as with NAT or a routed subnet."""
    state, guest, target = move.state, move.guest, move.target.name
    here, there = node_addresses(state, guest.node, nic), node_addresses(state, target, nic)
    fixed = move.config.addresses if move.config is not None else ()
    is_at_home_there = _overlap(fixed, there) and not _overlap(fixed, here)
    if not here or is_at_home_there:
        return
    start = f"{nic.key} of {guest.label} is on {nic.bridge}, which ends at {guest.node}"
    gone = sorted(bare_addresses(here) - bare_addresses(there))
    if not gone:
        yield UPLINK.found(
            f"{start}: its connections through {guest.node} break, and ports that {guest.node} forwards no longer"
            " reach it",
            f"forward the same ports on {target}, or bring the guest back afterwards",
            severity=Severity.WARN,
            **about_device(nic, target),
        )
        return
    has_other_way = len(local_nics(state, guest)) < len(connected_nics(state, guest))
    # A VM may have a fixed address that its configuration does not show.
    may_get_lease = guest.type == "lxc" and not _overlap(fixed, here)
    is_harmless = has_other_way or may_get_lease or _overlap(here, there)
    found = UPLINK.found(
        f"{start}: {target} does not have {join_with_and(gone)}, which may be its gateway",
        f"give {nic.bridge} the same address on {target}, or connect the network between nodes",
        severity=Severity.WARN if is_harmless and not _gateways_left_behind(move, nic) else None,
        **about_device(nic, target),
        addresses=gone,
    )
    yield found.unsure("the guest's routes are unknown")


def _overlap(addresses: Collection[str], others: Collection[str]) -> bool:
    """Return whether an address is in the subnet of one of the others. Invalid ones are in none."""
    for address in addresses:
        for other in others:
            with ignoring(ValueError):
                if ipaddress.ip_interface(address).ip in ipaddress.ip_interface(other).network:
                    return True
    return False
