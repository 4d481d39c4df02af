# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The programs that show the links, ports, paths and DKMS modules of a node. tests/system/programs compares them."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from pve_lab.control import BadOrder, Control, order, shell_command
from pve_lab.errors import Exit
from pve_lab.guests.start_network import links_of_guest
from pve_lab.pve import parts
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Nic, Node
from pve_lab.pve.parts import equipment, is_down


@order("POST", "/lab/part")
def _switch(control: Control, fields: Mapping[str, Any]) -> None:
    node, part, state = control.node(fields), str(fields.get("part")), fields.get("state")
    if part.partition(":")[0] not in parts.KINDS:
        raise BadOrder(f"'part' begins with {', '.join(parts.KINDS)}, such as port:eno2, not {part!r}.")
    if state not in parts.STATES:
        raise BadOrder(f"'state' of a part is {', '.join(parts.STATES)}, not {state!r}.")
    parts.set_state(control.cluster, node, part, state)


@shell_command("dmsetup remove")
def remove_mapping(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``dmsetup remove NAME``. The lab only has the mappings that are left over."""
    part = f"mapping:{words[0]}"
    if not is_down(cluster, node, part):
        raise Exit(1, f"device-mapper: remove ioctl on {words[0]}  failed: No such device or address\n")
    parts.set_state(cluster, node, part, "up")


@shell_command("corosync-cfgtool -s")
def corosync_links(cluster: Cluster, node: Node, _words: list[str]) -> str:
    if len(cluster.nodes) == 1 or not node.member:
        raise Exit(1, "Could not initialize corosync configuration API error 2\n")
    text = f"Local node ID {node.nodeid}, transport knet\n"
    for number, address in enumerate(node.links or [node.address]):
        text += f"LINK ID {number} udp\n\taddr\t= {address}\n\tstatus:\n"
        for other in sorted(cluster.nodes.values(), key=lambda item: item.nodeid):
            cut = any(is_down(cluster, end, f"link:{number}") for end in (node, other))
            state = "connected" if other.up and other.member and not cut else "disconnected"
            text += f"\t\tnodeid: {other.nodeid:>10}:\t{'localhost' if other is node else state}\n"
    return text


@shell_command("ip -details -json link show")
def ip_link(cluster: Cluster, node: Node, _words: list[str]) -> str:
    """Only names, masters and carriers, also of what was made for guests."""
    masters = {port: nic.iface for nic in node.nics for port in _ports(nic)}
    for nic in node.nics:
        if nic.type in {"OVSBridge", "OVSBond"}:
            masters |= dict.fromkeys(_ports(nic), "ovs-system")
    carriers = {nic.iface: nic.active and not is_down(cluster, node, f"port:{nic.iface}") for nic in node.nics}
    for name in masters:
        carriers.setdefault(name, carriers.get(name.rpartition(".")[0], False))
    for bridge, ports in node.vlan_bridges.items():
        carriers.setdefault(bridge, True)
        for port in ports:
            masters[port] = bridge
            carriers.setdefault(port, carriers.get(port.rpartition(".")[0], False))
    for guest in node.running.values():
        if (entry := cluster.fs.vmlist.get(guest.vmid)) is not None:
            links = links_of_guest(node, guest.vmid, guest.type, cluster.config(entry))
            masters |= links
            carriers |= dict.fromkeys(links, True)
    rows = []
    for name, carrier in carriers.items():
        row: dict[str, Any] = {"ifname": name, "flags": ["UP", "LOWER_UP"] if carrier else ["NO-CARRIER", "UP"]}
        rows.append(row | ({"master": masters[name]} if masters.get(name) else {}))
    return json.dumps(rows) + "\n"


def _ports(nic: Nic) -> list[str]:
    return f"{nic.options.get('bridge_ports', '')} {nic.options.get('slaves', '')}".split()


@shell_command("ifquery --all --print-dependency list")
def ifquery(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    """The interfaces with ``auto``, and the ports of any interface."""
    ports = {port for nic in node.nics for port in _ports(nic)}
    listed = [nic for nic in node.nics if nic.autostart or nic.iface in ports]
    return "lo : []\n" + "".join(f"{nic.iface} : {_ports(nic)}\n" for nic in listed)


@shell_command("multipathd show paths raw format")
def multipath_paths(cluster: Cluster, node: Node, words: list[str]) -> str:
    """With ``%w``, ``%d``, ``%t`` and ``%T``. A path that is down when the node boots does not appear at all."""
    devices = equipment(cluster, node).get("multipath")
    if not devices:
        raise Exit(127, "multipathd: not found\n")
    text, number = "", int(node.boot_time) % 7
    for wwid, paths in devices.items():
        for _path in range(paths - is_down(cluster, node, f"path:{wwid}")):
            number += 1
            values = {"%w": wwid, "%d": f"sd{chr(ord('a') + number % 26)}", "%t": "active", "%T": "ready"}
            text += " ".join(values[word] for word in words[0].split()) + "\n"
    return text


@shell_command("dkms status")
def dkms_status(cluster: Cluster, node: Node, _words: list[str]) -> str:
    """A module that is down is only built for the kernel that runs."""
    modules = equipment(cluster, node).get("dkms")
    if not modules:
        raise Exit(127, "dkms: not found\n")
    text = ""
    for name in modules:
        kernels = [node.kernel] if is_down(cluster, node, f"dkms:{name}") else [node.kernel, *node.kernels]
        text += "".join(f"{name}/1.0, {kernel}, x86_64: installed\n" for kernel in dict.fromkeys(kernels))
    return text
