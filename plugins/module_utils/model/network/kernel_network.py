# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The interfaces that the kernel of a node has, from the output of ``ip -details address``."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, replace

from ...common.grouped import group_by_key
from .interfaces import Interface

_START_OF_LINK = re.compile(r"^(?=\d+: )", re.MULTILINE)
_HEAD = re.compile(r"\d+: (?P<name>[^\s@]+?)(?:@(?P<below>\S+))?: <(?P<flags>[^>]*)> mtu (?P<mtu>\d+)(?P<rest>.*)")
_MASTER = re.compile(r" master (\S+)")
_KIND = re.compile(r"^ {4}(bridge|bond|vlan|vxlan|dummy|openvswitch)\s", re.MULTILINE)
_ALTNAME = re.compile(r"^ {4}altname (\S+)", re.MULTILINE)
_ADDRESS = re.compile(r"^ {4}inet6? ([\da-f.:]+)(?: peer [\da-f.:]+)?(/\d+)", re.MULTILINE)
_ON_EVERY_HOST = ("127.", "::1/", "fe80:")
_OF_GUEST = re.compile(r"(?:tap|veth|fwbr|fwpr|fwln)\d+[iop]\d+|ovs-system")
_IN_REPORT = re.compile(r"^==== info about network ====\n\n# ip [^\n]* address\n(1: .*?\n)\n# ", re.MULTILINE | re.S)


@dataclass(frozen=True, slots=True)
class KernelLink:
    """A network interface as the kernel reports it.

    :ivar master: the bridge or bond that it is a port of.
    :ivar altnames: other names, by which the configuration may know it.
    """

    interface: Interface
    master: str | None
    altnames: tuple[str, ...]


def parse_kernel_links(text: str) -> tuple[KernelLink, ...]:
    """Parse the output of ``ip``, without the links that were made for guests.

    Text that is not such output gives no links.
    """
    return tuple(link for link in _parse_links(text) if not _OF_GUEST.fullmatch(link.interface.name))


def links_in_report(report: str) -> tuple[KernelLink, ...]:
    """Return the kernel's network links from the text of ``GET /nodes/{node}/report``.

    There are no links if ``ip`` has not finished.
    """
    section = _IN_REPORT.search(report)
    if section is None or "\nERROR: " in section[1]:
        return ()
    return parse_kernel_links(section[1])


def _parse_links(text: str) -> Iterator[KernelLink]:
    """Yield every link in the output of ``ip -details address``."""
    for block in _START_OF_LINK.split(text):
        head = _HEAD.match(block)
        if head is None:
            continue
        kind = _link_type(head["name"], block)
        addresses = (address + prefix for address, prefix in _ADDRESS.findall(block))
        interface = Interface(
            head["name"],
            type=kind,
            active="UP" in head["flags"].split(","),
            addresses=tuple(address for address in addresses if not address.startswith(_ON_EVERY_HOST)),
            mtu=int(head["mtu"]),
            raw_device=head["below"] if kind == "vlan" else None,
            vlan_aware=" vlan_filtering 1 " in block,
        )
        master = _MASTER.search(head["rest"])
        yield KernelLink(interface, master[1] if master else None, tuple(_ALTNAME.findall(block)))


def _link_type(name: str, block: str) -> str:
    """Return the type of a link as the API would name it.

    The kernel shows a bridge of Open vSwitch like its internal ports.
    """
    kind = _KIND.search(block)
    if kind is None:
        return "loopback" if name == "lo" else "unknown"
    return "OVSBridge" if kind[1] == "openvswitch" else kind[1]


def merge_with_kernel_links(
    listed: Iterable[Interface], links: Collection[KernelLink], vnets: Collection[str]
) -> tuple[Interface, ...]:
    """Return the interfaces of the kernel, with what only the configuration tells about them.

    One that is only configured stays in the list, as not active. The addresses of an alias are those of its parent.
    """
    configured = {item.name: item for item in listed if item.type != "alias"}
    ports = group_by_key((link.master, link.interface.name) for link in links)
    found = []
    for link in links:
        item = replace(link.interface, ports=tuple(sorted(ports.get(link.interface.name, ()))))
        known = [configured.pop(name) for name in (item.name, *link.altnames) if name in configured]
        if known:
            found.append(_merge_interface(item, known[0]))
        elif item.name in vnets:
            if item.addresses:
                found.append(replace(item, type="vnet"))
        elif item.addresses or item.type != "loopback":
            found.append(item)
    found += [replace(item, active=False) for item in configured.values()]
    return tuple(sorted(found, key=lambda item: item.name))


def _merge_interface(item: Interface, configured: Interface) -> Interface:
    """Return the configured interface, updated with its actual state in the kernel."""
    has_own_ports = item.type in ("bridge", "bond")
    return replace(
        configured,
        name=item.name,
        type=item.type if has_own_ports else configured.type,
        active=item.active,
        addresses=item.addresses if item.active else item.addresses or configured.addresses,
        mtu=item.mtu,
        ports=item.ports if has_own_ports else configured.ports,
        vlan_aware=item.vlan_aware,
    )
