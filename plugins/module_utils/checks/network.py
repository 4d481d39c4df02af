# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Networks of guests: bridges, VLANs and MTUs on the target (docs/proxmox-ve.md §1.3).

A guest needs its bridge in the kernel. A finding that only rests on the list of the API has the evidence ``unsure``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from ..model.cluster.resources import Guest
from ..model.guests.guest_config import Nic
from ..model.guests.precondition import Precondition
from ..model.moves.move import Mode, MoveFacts
from ..model.network.interfaces import Interface, NetworkEvidence, effective_mtu, parse_ranges
from ..model.software.backports import PORTS_BY_KIND, recognizes_port_kind
from ..model.state import ClusterState
from .finding import Finding, Kind, Severity

BRIDGE = Kind("bridge-missing", Severity.BLOCK)
REFUSED = Kind("vlan-refused", Severity.BLOCK)
VLAN = Kind("vlan-missing", Severity.BLOCK)
NIC_MTU = Kind("nic-mtu", Severity.BLOCK)
BRIDGE_MTU = Kind("bridge-mtu", Severity.WARN, "set the same MTU on the bridge of every node")

_PORT = re.compile(r"(?:(?:eth|bond)\d+|en[^.]+)(?:\.\d+)?")
"""Names that count as a physical port of a bridge before ``PORTS_BY_KIND``."""
_VIRTUAL = frozenset({"bridge", "vxlan", "vnet", "dummy", "OVSBridge", "OVSIntPort"})
"""Types of interfaces that never count as a physical port."""


def check_network_devices(move: MoveFacts) -> Iterator[Finding]:
    """Report network devices of the guest whose bridge, VLAN or MTU does not work on the target.

    Nothing is reported unless the guest's configuration and the target's interfaces are known.
    """
    config, target, state = move.config, move.target.name, move.state
    target_bridges = state.bridges.get(target)
    # Without the privilege, bridges may be missing from the list, so it proves nothing.
    if config is None or target_bridges is None or not state.knows("node_facts.interfaces", target):
        return
    for nic in config.nics:
        if nic.bridge is None:
            continue
        bridge = state.interface(target, nic.bridge)
        if nic.bridge not in target_bridges or (bridge is not None and not bridge.active):
            if bridge is None and not state.knows("network"):
                continue
            yield from _report_missing_bridge(move, nic, bridge, target_bridges)
        elif bridge is not None:
            yield from _check_vlans(move, nic, bridge)
            yield from _check_mtu(move, nic, bridge)


def sample_guests_by_nic(state: ClusterState) -> list[Guest]:
    """Return guests from up to two nodes for each kind of network device.

    They stand for all guests in :func:`doubtful_bridges`.
    """
    kinds: dict[object, dict[str, Guest]] = {}
    for config in state.guest_configs:
        guest = state.guest(config.vmid)
        if guest is None or guest.template:
            continue
        for nic in config.nics:
            kind = (nic.bridge, nic.model, nic.mtu, bool(nic.tag), bool(nic.trunks), guest.status)
            by_node = kinds.setdefault(kind, {})
            if len(by_node) < 2:
                by_node.setdefault(guest.node, guest)
    return list({guest.vmid: guest for by_node in kinds.values() for guest in by_node.values()}.values())


def doubtful_bridges(state: ClusterState, guests: Iterable[Guest], name: str) -> set[str]:
    """Return the bridges of these guests that seem to be missing or unfit on a node, without certainty."""
    node = state.node(name)
    if node is None:
        return set()
    found = set()
    for guest in guests:
        # A guest that runs here may be shut down, and then needs its bridge again.
        if guest.node != name or guest.running:
            move = MoveFacts(guest=guest, target=node, mode=Mode.RESTART, precondition=Precondition(True), state=state)
            found |= {item.evidence["bridge"] for item in check_network_devices(move) if item.evidence.get("unsure")}
    return found


def about_device(nic: Nic, target: str) -> dict[str, Any]:
    """Return the node and the evidence that every finding about a network device has. Other checks rely on them."""
    return {"node": target, "device": nic.key, "bridge": nic.bridge}


def how_to_apply(node: str, evidence: NetworkEvidence) -> str:
    """Return advice on applying a node's network configuration that is not in effect yet."""
    if evidence.pending:
        return f"review the pending network changes of {node}, and apply them (pvesh set /nodes/{node}/network)"
    return f"review /etc/network/interfaces on {node}, and apply it (ifreload -a)"


def how_to_be_sure(node: str) -> str:
    """Return a sentence on the access that is needed to read a node's actual network state."""
    return f"To find out, the task needs SSH to {node}, or its system report (Sys.Audit on /nodes/{node})"


def _target_network_evidence(move: MoveFacts) -> NetworkEvidence:
    facts = move.state.facts(move.target.name)
    return facts.network if facts is not None else NetworkEvidence()


def _adjust_if_unsure(move: MoveFacts, finding: Finding) -> Finding:
    """Mark a finding as unsure unless the kernel was asked; it then only blocks a move by restart.

    A VM keeps running on its node if it cannot start on the target. A container has left its node by then.
    """
    if _target_network_evidence(move).from_kernel:
        return finding
    remedy = f"{finding.remedy}. {how_to_be_sure(move.target.name)}"
    if move.mode is Mode.RESTART:
        remedy += f". The guest would stay down if it cannot start; to try anyway, accept {finding.id}"
    return replace(
        finding,
        severity=Severity.BLOCK if move.mode is Mode.RESTART else Severity.WARN,
        message=f"{finding.message} (unsure: only /etc/network/interfaces could be read)",
        remedy=remedy,
        evidence={**finding.evidence, "unsure": True},
    )


def _warn_if_offline(move: MoveFacts) -> Severity | None:
    """Return the severity ``WARN`` for an offline move, and otherwise None for the usual one.

    What prevents a start only blocks the move of a running guest.
    """
    return Severity.WARN if move.mode is Mode.OFFLINE else None


def _report_missing_bridge(
    move: MoveFacts, nic: Nic, bridge: Interface | None, there: frozenset[str]
) -> Iterator[Finding]:
    """Report that the bridge of a network device is missing or inactive on the target."""
    target, evidence = move.target.name, _target_network_evidence(move)
    is_inactive = bridge is not None and bridge.bridge
    is_vnet = any(vnet.name == nic.bridge for vnet in move.state.vnets)
    if is_inactive:
        remedy = f"activate {nic.bridge} on {target} (ifup {nic.bridge})"
        if evidence.pending:
            remedy = how_to_apply(target, evidence)
    elif is_vnet:
        remedy = f"extend the zone of the VNet {nic.bridge} to {target}"
    else:
        remedy = f"create {nic.bridge} on {target}"
    what = "has not activated" if is_inactive else "does not have"
    missing = BRIDGE.found(
        f"{nic.key} of {move.guest.label} is on {nic.bridge}, which {target} {what}",
        remedy,
        severity=_warn_if_offline(move),
        **about_device(nic, target),
        bridges=sorted(there),
        inactive=is_inactive,
    )
    # The API asks the kernel whether a listed bridge is active, and Proxmox VE itself keeps a VNet to its zone.
    yield missing if is_inactive or is_vnet else _adjust_if_unsure(move, missing)


def check_bridges_lead_to_same_lan(move: MoveFacts) -> Iterator[Finding]:
    """Report bridges of another network. That is for one cluster: between two, the user maps the bridges."""
    if move.config is None:
        return
    for nic in move.config.nics:
        bridge = move.state.interface(move.target.name, nic.bridge) if nic.bridge else None
        if bridge is not None and bridge.active:
            yield from _check_same_lan(move, nic, bridge)


def _check_same_lan(move: MoveFacts, nic: Nic, bridge: Interface) -> Iterator[Finding]:
    """Report a bridge that only has the name of the guest's bridge. A VLAN may be carried by both."""
    source, target = move.guest.node, move.target.name
    known: dict[tuple[str, str, str], str] = move.state.indexes.setdefault(_check_same_lan, {})
    key = source, target, bridge.name
    if key not in known:
        known[key] = _proof_of_another_lan(move.state, bridge.name, source, target)
    if known[key] and not nic.tag and not nic.link_down:
        yield BRIDGE.found(
            f"{nic.key} of {move.guest.label} is on {bridge.name}, which leads to another network on {target}:"
            f" {known[key]}",
            "give the bridges of one network one name on all nodes",
            severity=_warn_if_offline(move),
            **about_device(nic, target),
            bridges=sorted(move.state.bridges.get(target) or ()),
            inactive=False,
            other_lan=True,
        )


def _proof_of_another_lan(state: ClusterState, name: str, source: str, target: str) -> str:
    """Return how the nodes' addresses show that a bridge is in two networks; empty if they do not.

    One LAN may have several subnets. So it only counts if one node has the other's subnet on another bridge. Two
    bridges that have one subnet on the same node are in one LAN.
    """
    subnets = {node: _subnets_of_bridges(state, node) for node in (source, target)}
    if subnets[source].get(name, set()) & subnets[target].get(name, set()):
        return ""
    for one, other in ((source, target), (target, source)):
        for bridge, found in sorted(subnets[other].items()):
            shared = found & subnets[one].get(name, set())
            is_one_lan = any(own.get(name, set()) & own.get(bridge, set()) for own in subnets.values())
            if shared and not is_one_lan:
                return f"{min(shared)} is on {name} of {one}, but on {bridge} of {other}"
    return ""


def _subnets_of_bridges(state: ClusterState, node: str) -> dict[str, set[str]]:
    """Return the subnets of the node's bridges that have a port. Private bridges often repeat a subnet."""
    facts = state.facts(node)
    interfaces = facts.interfaces if facts is not None else None
    return {item.name: item.subnets for item in interfaces or () if item.bridge and item.ports}


def _is_physical(move: MoveFacts, port: str) -> bool:
    """Return whether the target can put a VLAN on a port: a card, a bond or a VLAN. In doubt, it can."""
    facts, interface = move.state.facts(move.target.name), move.state.interface(move.target.name, port)
    packages = facts.packages if facts is not None else {}
    if PORTS_BY_KIND.is_missing_from(packages):
        return bool(_PORT.fullmatch(port))
    return interface is None or (interface.type not in _VIRTUAL and recognizes_port_kind(interface.type, packages))


def _check_vlans(move: MoveFacts, nic: Nic, bridge: Interface) -> Iterator[Finding]:
    """Report a VLAN tag or trunks that the bridge on the target refuses or does not carry."""
    target = move.target.name
    if bridge.type != "bridge" or not (nic.tag or nic.trunks):
        return
    if not bridge.vlan_aware:
        why = None
        if nic.trunks:
            why = f"has trunks ({nic.trunks}), but {bridge.name} on {target} is not VLAN-aware"
        elif not any(_is_physical(move, port) for port in bridge.ports):
            why = f"has tag {nic.tag}, but {bridge.name} on {target} is not VLAN-aware and has no physical port"
            why += f" that its release recognizes ({', '.join(bridge.ports)})" if bridge.ports else ""
        if why is not None:
            refused = REFUSED.found(
                f"{nic.key} of {move.guest.label} {why}",
                f"make {bridge.name} VLAN-aware on {target}",
                severity=_warn_if_offline(move),
                **about_device(nic, target),
                tag=nic.tag,
                trunks=nic.trunks,
            )
            yield _adjust_if_unsure(move, refused)
        return
    wanted = [(nic.tag, nic.tag)] if nic.tag else []
    wanted += parse_ranges(nic.trunks)
    lost = [f"{low}-{high}" if low < high else f"{low}" for low, high in wanted if not bridge.carries(low, high)]
    if lost:
        yield VLAN.found(
            f"{nic.key} of {move.guest.label} needs VLAN {', '.join(lost)}, which {bridge.name} on {target} does not"
            " carry",
            f"add VLAN {', '.join(lost)} to bridge-vids of {bridge.name} on {target}. It is unsure whether the VLAN is"
            f" added elsewhere than in /etc/network/interfaces: if so, accept {VLAN.id}",
            severity=Severity.WARN if nic.link_down or not bridge.ports else _warn_if_offline(move),
            **about_device(nic, target),
            vlans=lost,
        )


def _check_mtu(move: MoveFacts, nic: Nic, bridge: Interface) -> Iterator[Finding]:
    """Report a bridge on the target whose MTU is below that of the device or of the source's bridge."""
    target = move.target.name
    target_mtu = _cached_bridge_mtu(move, target, bridge)
    if nic.model in ("virtio", "veth") and nic.mtu is not None and nic.mtu > max(target_mtu, 1):
        too_large = NIC_MTU.found(
            f"{nic.key} of {move.guest.label} has MTU {nic.mtu}, but {bridge.name} on {target} only has {target_mtu}",
            f"set MTU {nic.mtu} on {bridge.name} of {target}, or a smaller one on {nic.key}",
            severity=_warn_if_offline(move),
            **about_device(nic, target),
            wanted=nic.mtu,
            mtu=target_mtu,
        )
        yield _adjust_if_unsure(move, too_large)
        return
    source_bridge = move.state.interface(move.guest.node, bridge.name)
    source_mtu = _cached_bridge_mtu(move, move.guest.node, source_bridge) if source_bridge is not None else target_mtu
    if target_mtu < source_mtu and (nic.mtu is None or nic.mtu == 1 or nic.mtu > target_mtu):
        inherits = move.live and nic.model == "virtio"
        refused = "; Proxmox VE 9 refuses the migration if the VM was started with the larger one" if inherits else ""
        yield BRIDGE_MTU.found(
            f"{bridge.name}, used by {nic.key} of {move.guest.label}, has MTU {target_mtu} on {target}, but"
            f" {source_mtu} on {move.guest.node}{refused}",
            **about_device(nic, target),
            mtus={move.guest.node: source_mtu, target: target_mtu},
        )


def _cached_bridge_mtu(move: MoveFacts, node: str, bridge: Interface) -> int:
    """Return the MTU in effect for a bridge on a node, cached for the snapshot."""
    facts = move.state.facts(node)
    known: dict[tuple[str, str], int] = move.state.indexes.setdefault(_cached_bridge_mtu, {})
    if (node, bridge.name) not in known:
        interfaces = facts.interfaces if facts is not None else None
        known[node, bridge.name] = effective_mtu(bridge, interfaces or ())
    return known[node, bridge.name]
