# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Networks that end at their node, and the running guests that reach each other over them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property

from ...common.grouped import group_by_key
from ..cluster.resources import Guest
from ..guests.guest_config import Nic
from ..network.interfaces import Interface
from ..state import ClusterState

_LEAD_NOWHERE = frozenset({"dummy", "OVSIntPort"})
"""The types of ports that only give the node itself an interface on the bridge."""


@dataclass(frozen=True, slots=True)
class Whereabouts:
    """What the work that a migration belongs to does with other guests.

    :ivar homes: the node from which it has taken each guest, by VMID.
    :ivar going: the target of each guest that it migrates now or later, by VMID.
    :ivar off: the guests that it shuts down, so that they miss nobody.
    """

    homes: Mapping[int, str] = field(default_factory=dict)
    going: Mapping[int, str] = field(default_factory=dict)
    off: Collection[int] = ()


@dataclass(frozen=True, slots=True)
class LocalLink:
    """A guest's device on a network that ends at its node.

    :ivar peers: the other running guests that it reaches there.
    :ivar is_needed: whether they certainly use the network to reach each other: the node has no address in it, and one
        of them also has another network. Otherwise they may only talk to the node.
    """

    nic: Nic
    peers: tuple[Guest, ...]
    is_needed: bool


def ends_at_node(state: ClusterState, node: str, name: str) -> bool:
    """Return whether a bridge or VNet is known to connect nothing beyond a node."""
    known = state.indexes.setdefault(ends_at_node, {})
    if (node, name) not in known:
        known[node, name] = _is_in_simple_zone(state, name) or _lacks_uplink(state, node, name)
    return bool(known[node, name])


def _is_in_simple_zone(state: ClusterState, name: str) -> bool:
    zones = {vnet.zone for vnet in state.vnets if vnet.name == name}
    return any(zone.type == "simple" for zone in state.zones if zone.name in zones)


def _lacks_uplink(state: ClusterState, node: str, name: str) -> bool:
    """Return whether a bridge has no port. One over which the node itself is reached has some that are not listed."""
    bridge, facts = state.interface(node, name), state.facts(node)
    if bridge is None or facts is None or not bridge.bridge or any(vnet.name == name for vnet in state.vnets):
        return False
    ports = (state.interface(node, port) for port in bridge.ports if port != "none")
    if any(port is None or port.type not in _LEAD_NOWHERE for port in ports):
        return False
    # A routed bridge repeats the address of the node's card.
    holders = [item.name for item in facts.interfaces or () if facts.address in bare_addresses(item.addresses)]
    return not (bridge.gateways or bridge.dynamic or holders == [name])


def bare_addresses(addresses: Collection[str]) -> set[str]:
    """Return addresses without their prefix lengths."""
    return {address.partition("/")[0] for address in addresses}


def node_addresses(state: ClusterState, node: str, nic: Nic) -> tuple[str, ...]:
    """Return the addresses that a node has in the network of a guest's device, with their prefix lengths."""
    bridge, facts = state.interface(node, nic.bridge or ""), state.facts(node)
    if bridge is None or facts is None:
        return ()
    return tuple(address for item in facts.interfaces or () if _is_in(item, bridge, nic) for address in item.addresses)


def _is_in(interface: Interface, bridge: Interface, nic: Nic) -> bool:
    if nic.tag and interface.name == f"{bridge.name}.{nic.tag}":
        return True
    is_attached = bridge.name in (interface.name, interface.raw_device) or interface.name in bridge.ports
    return is_attached and interface.vlan == nic.tag and "." not in interface.name


def connected_nics(state: ClusterState, guest: Guest) -> list[Nic]:
    """Return the devices with which a guest is on a bridge or VNet now; none if it does not run."""
    config = state.config(guest.vmid)
    if config is None or not guest.running:
        return []
    return [nic for nic in config.nics if nic.bridge is not None and not nic.link_down]


def local_nics(state: ClusterState, guest: Guest) -> list[Nic]:
    """Return those of :func:`connected_nics` whose network ends at the guest's node."""
    return [nic for nic in connected_nics(state, guest) if ends_at_node(state, guest.node, nic.bridge or "")]


class LocalNetworks:
    """An index of who shares a network that ends at a node.

    Guests belong to the network of their home node. Those that only meet while one is away are strangers.
    """

    def __init__(self, state: ClusterState, homes: Mapping[int, str]) -> None:
        self._state = state
        self._homes = homes

    @classmethod
    def of(cls, state: ClusterState, homes: Mapping[int, str]) -> LocalNetworks:
        """Return the index, cached for the snapshot."""
        cached = state.indexes.setdefault(cls, {})
        if cached.get("homes") is not homes and cached.get("homes") != homes:
            cached.update(homes=homes, index=cls(state, homes))
        index: LocalNetworks = cached["index"]
        return index

    def links(self, guest: Guest) -> Iterator[LocalLink]:
        """Yield the guest's devices that share such a network with other guests."""
        state = self._state
        for nic in local_nics(state, guest):
            bridge = state.interface(guest.node, nic.bridge or "")
            members = self._members.get((self._home_of(guest), nic.bridge), ())
            reached = (other for other, its_nic in members if _share_a_vlan(bridge, nic, its_nic))
            peers = tuple({other.vmid: other for other in reached if other.vmid != guest.vmid}.values())
            if peers:
                # Open vSwitch may have tunnels that the API does not list, and a VNet may have a gateway.
                is_plain = bridge is not None and bridge.type == "bridge" and not node_addresses(state, guest.node, nic)
                yield LocalLink(nic, peers, is_plain and any(map(self._has_other_network, (guest, *peers))))

    def needed_peers(self, guest: Guest) -> list[Guest]:
        """Return the guests that certainly have to be on the same node as this one."""
        return [peer for link in self.links(guest) if link.is_needed for peer in link.peers]

    def strangers(self, guest: Guest, nic: Nic, target: str) -> list[Guest]:
        """Return the guests of another home that certainly use the network that this device would join on a node."""
        bridge = self._state.interface(target, nic.bridge or "")
        return [
            other
            for other, its_nic in self._present.get((target, nic.bridge), ())
            if self._home_of(other) != self._home_of(guest) and _share_a_vlan(bridge, nic, its_nic)
            if any(link.is_needed and link.nic == its_nic for link in self.links(other))
        ]

    def _home_of(self, guest: Guest) -> str:
        return self._homes.get(guest.vmid, guest.node)

    def _has_other_network(self, guest: Guest) -> bool:
        return len({nic.bridge for nic in connected_nics(self._state, guest)}) > 1

    @cached_property
    def _members(self) -> Mapping[tuple[str, str | None], list[tuple[Guest, Nic]]]:
        return group_by_key(((self._home_of(guest), nic.bridge), (guest, nic)) for guest, nic in self._devices)

    @cached_property
    def _present(self) -> Mapping[tuple[str, str | None], list[tuple[Guest, Nic]]]:
        return group_by_key(((guest.node, nic.bridge), (guest, nic)) for guest, nic in self._devices)

    @cached_property
    def _devices(self) -> list[tuple[Guest, Nic]]:
        return [(guest, nic) for guest in self._state.guests for nic in local_nics(self._state, guest)]


def _share_a_vlan(bridge: Interface | None, one: Nic, other: Nic) -> bool:
    """Return whether two devices of one bridge reach each other. One without a tag may be a trunk."""
    has_trunks = bridge is not None and (bridge.vlan_aware or bridge.type == "OVSBridge")
    return one.tag == other.tag or (has_trunks and None in (one.tag, other.tag))
