# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Network interfaces of nodes, VNets and their zones."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from ...common.answer import RowsWithChanges
from ...common.codec import from_api_row
from ...common.ignoring import ignoring
from ...common.names import Address, BridgeName, NodeName, ZoneName
from ...common.propstring import parse_bool, parse_int, parse_list

BRIDGES = frozenset({"bridge", "OVSBridge"})
DEFAULT_MTU = 1500
_LINKS = 8
"""The most links that corosync supports."""
_RANGE = re.compile(r"(\d+)(?:-(\d+))?")
_CHANGED_ADDRESS = re.compile(r"^([+-])\s*address\s+([\dA-Fa-f.:]+)", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class Interface:
    """A network interface of a node.

    :ivar addresses: the IP addresses of the interface, with their prefix lengths.
    :ivar mtu: the configured MTU; None if the configuration sets none (then 1500).
    :ivar ports: the ports of a bridge, or the links of a bond. The API does not know their speed.
    :ivar vids: VLANs that a VLAN-aware bridge carries, as ranges; empty when the node does not say.
    :ivar dynamic: whether the interface gets addresses that the configuration does not show (DHCP).
    :ivar gateways: the default gateways that are configured on the interface.
    """

    name: BridgeName
    type: str = "unknown"
    active: bool = False
    addresses: tuple[Address, ...] = ()
    mtu: int | None = None
    ports: tuple[BridgeName, ...] = ()
    vlan: int | None = None
    raw_device: BridgeName | None = None
    vlan_aware: bool = False
    vids: tuple[tuple[int, int], ...] = ()
    dynamic: bool = False
    gateways: tuple[Address, ...] = ()

    def carries(self, first: int, last: int) -> bool:
        """Return whether the bridge carries a range of VLANs; true if the node does not list its VLANs."""
        # VLAN 1 is the untagged one.
        uncovered = max(first, 2)
        for low, high in sorted(self.vids):
            if low <= uncovered <= high:
                uncovered = high + 1
        return not self.vids or uncovered > last

    @property
    def bridge(self) -> bool:
        """Whether it is a bridge, to which guests can be connected."""
        return self.type in BRIDGES

    @property
    def subnets(self) -> set[str]:
        """The networks of its addresses, without those that are only valid on their link."""
        found = set()
        for address in self.addresses:
            with ignoring(ValueError):
                network = ipaddress.ip_interface(address).network
                if not network.is_link_local:
                    found.add(str(network))
        return found

    def within(self, network: str) -> tuple[str, ...]:
        """Return the interface's addresses that lie in a network (CIDR); none if one is invalid.

        The scope of an IPv6 address may be any text, and no migration can use it.
        """
        try:
            wanted = ipaddress.ip_network(network, strict=False)
            return tuple(
                item for item in self.addresses if "%" not in item and ipaddress.ip_interface(item).ip in wanted
            )
        except ValueError:
            return ()


@dataclass(frozen=True, slots=True)
class NetworkEvidence:
    """What is known about the network of a node besides its interfaces, which the API reads from a file.

    :ivar from_kernel: whether the interfaces were read from the kernel. Only then is it certain that one is missing.
    :ivar pending: whether the API lists /etc/network/interfaces.new, which is not in effect.
    :ivar unapplied: addresses that are configured, but not in effect.
    :ivar fabrics: prefixes of the SDN fabrics that the node is in.
    :ivar reached: addresses and networks over which a recent migration or replication has reached the node.
    :ivar failed: networks in which a migration has just asked for the node's address in vain.
    :ivar used_bridges: bridges that are not listed, but on which a guest of the node runs.
    :ivar link_mbit: the speed of the port that migrations use, if the node's shell has told it.
    """

    from_kernel: bool = False
    pending: bool = False
    unapplied: tuple[Address, ...] = ()
    fabrics: tuple[Address, ...] = ()
    reached: tuple[Address, ...] = ()
    failed: tuple[Address, ...] = ()
    used_bridges: tuple[BridgeName, ...] = ()
    link_mbit: int | None = None


@dataclass(frozen=True, slots=True)
class VNet:
    """A virtual network, which guests name like a bridge."""

    name: BridgeName
    zone: ZoneName = ""
    tag: int | None = None


@dataclass(frozen=True, slots=True)
class Zone:
    """An SDN zone.

    :ivar nodes: the nodes that have the zone; None for every node.
    """

    name: ZoneName
    type: str = ""
    nodes: tuple[NodeName, ...] | None = None
    bridge: BridgeName | None = None
    mtu: int | None = None


def parse_interfaces(rows: Iterable[Mapping[str, Any]]) -> tuple[Interface, ...]:
    """Read ``GET /nodes/{node}/network``."""
    found = {item.name: item for item in map(_parse_interface, rows)}
    for name, item in found.items():
        parent = found.get(name.rpartition(":")[0])
        if parent is not None:
            # An alias is only a label of an address, so the API never shows it as active.
            found[name] = replace(item, active=parent.active, raw_device=parent.name)
    return tuple(found[name] for name in sorted(found))


def parse_pending_network(rows: Iterable[Mapping[str, Any]]) -> NetworkEvidence:
    """Return whether ``GET /nodes/{node}/network`` has pending changes, and the addresses they add.

    An address that the diff both adds and removes does not count: Proxmox VE also moves lines that stay the same.
    """
    if not isinstance(rows, RowsWithChanges):
        return NetworkEvidence()
    changed = _CHANGED_ADDRESS.findall(rows.changes)
    added = {address for sign, address in changed if sign == "+"}
    removed = {address for sign, address in changed if sign == "-"}
    return NetworkEvidence(pending=True, unapplied=tuple(sorted(added - removed)))


def addresses_in_network(network: str, items: Iterable[str]) -> list[str]:
    """Return those of the addresses and networks that lie in a network."""
    wanted: Any = ipaddress.ip_network(network, strict=False)
    found = []
    for item in items:
        with ignoring(ValueError):
            candidate = ipaddress.ip_network(item, strict=False)
            if candidate.version == wanted.version and candidate.subnet_of(wanted):
                found.append(item)
    return found


def effective_mtu(interface: Interface, everything: Iterable[Interface]) -> int:
    """Return the MTU that is in effect for an interface.

    If none is set, a bridge has the smallest of its ports, and a VLAN that of its device.
    """
    if interface.mtu is not None:
        return interface.mtu
    below = interface.ports if interface.bridge else (interface.raw_device,)
    others = [item for item in everything if item is not interface]
    return min((effective_mtu(item, others) for item in others if item.name in below), default=DEFAULT_MTU)


def _parse_interface(row: Mapping[str, Any]) -> Interface:
    addresses = [str(row[key]) for key in ("cidr", "cidr6") if row.get(key)]
    return from_api_row(
        Interface,
        row,
        name=str(row["iface"]),
        addresses=tuple(addresses),
        ports=parse_list(row.get("bridge_ports") or row.get("ovs_ports") or row.get("slaves")),
        vlan=parse_int(row, "vlan-id") or parse_int(row, "ovs_tag") or None,
        raw_device=row.get("vlan-raw-device") or None,
        vlan_aware=parse_bool(row.get("bridge_vlan_aware")),
        vids=parse_ranges(row.get("bridge_vids")),
        dynamic=bool({row.get("method"), row.get("method6")} & {"dhcp", "auto"}),
        gateways=tuple(str(row[key]) for key in ("gateway", "gateway6") if row.get(key)),
    )


def parse_ranges(value: Any) -> tuple[tuple[int, int], ...]:
    """Parse ``2-100,200`` or ``2-100 200`` into ``((2, 100), (200, 200))``, skipping invalid parts."""
    found = (_RANGE.fullmatch(word) for word in parse_list(value))
    return tuple((int(match[1]), int(match[2] or match[1])) for match in found if match is not None)


def corosync_links(row: Mapping[str, Any], address: str) -> tuple[str, ...]:
    """Return a node's addresses by link, from a row of ``GET /cluster/config/nodes``.

    A link that is given by name counts as ``address``, which is the one that the name has in the cluster.
    """
    given = [str(row[f"ring{number}_addr"]) for number in range(_LINKS) if row.get(f"ring{number}_addr")]
    if not given:
        return (address,) if row and address else ()
    return tuple(text if _is_ip_address(text) else address for text in given)


def _is_ip_address(text: str) -> bool:
    """Return whether the text looks like an IPv4 or IPv6 address, and not like a host name."""
    return text.replace(".", "").isdigit() or ":" in text


def parse_vnet(row: Mapping[str, Any]) -> VNet:
    """Read a row of ``GET /cluster/sdn/vnets``."""
    return from_api_row(VNet, row, name=str(row["vnet"]))


def parse_zone(row: Mapping[str, Any]) -> Zone:
    """Read a row of ``GET /cluster/sdn/zones``."""
    return from_api_row(Zone, row, name=str(row["zone"]))
