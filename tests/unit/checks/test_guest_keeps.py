# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest keeps its network, its snapshots and its twin: each loss, and the healthy cluster that looks like it."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaRule
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.model.network.interfaces import Interface, VNet, Zone
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import WorkSummary
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.local_networks import Whereabouts

from .fixtures import Fixture, judged
from .made import CT, DISKS, NODES, STORAGES, VM, move, stopped

APP = replace(VM, vmid=105, name="app")
OUTER = Interface("vmbr0", "bridge", True, ports=("eno1",))
INNER = Interface("vmbr1", "bridge", True)
WIRED = replace(INNER, ports=("eno2",))
VNET = (VNet("vmbr1", "zone"),)


def addressed(address):
    return replace(INNER, addresses=(address,))


def network(here=INNER, there=None, *, guest=VM, app=APP, nic="", outer=True, ip="dhcp", state=None, **more):
    """A VM on vmbr0 and vmbr1, and another one that is only on vmbr1."""
    lines = {"net1": "virtio,bridge=vmbr1", "ipconfig1": f"ip={ip}"} | (
        {"net0": "virtio,bridge=vmbr0"} if outer else {}
    )
    configs = (
        parse_guest_config(104, "qemu", "pve1", lines),
        parse_guest_config(105, "qemu", app.node, {"net0": f"virtio,bridge=vmbr1{nic}"}),
    )
    facts = (
        NodeFacts("pve1", address="10.0.0.11", interfaces=(OUTER, here) if here else (OUTER,)),
        NodeFacts("pve3", address="10.0.0.13", interfaces=(OUTER, INNER)),
        NodeFacts("pve2", address="10.0.0.12", interfaces=(OUTER, there or here) if here else (OUTER,)),
    )
    fields = {"guests": (guest, app), "guest_configs": configs, "node_facts": facts}
    return move(guest, state=fields | (state or {}), **more)


def beside_strangers(tag):
    """The target has a firewall and a server on its own vmbr1."""
    facts = network()
    guests = [replace(VM, vmid=vmid, node="pve2") for vmid in (120, 121)]
    inner = {"net0": f"virtio,bridge=vmbr1{tag}"}
    configs = (
        parse_guest_config(120, "qemu", "pve2", inner | {"net1": "virtio,bridge=vmbr0"}),
        parse_guest_config(121, "qemu", "pve2", inner),
    )
    return network(
        state={"guests": (*facts.state.guests, *guests), "guest_configs": (*facts.state.guest_configs, *configs)}
    )


def routed(here, there, **more):
    return network(here, there, **{"app": stopped(APP), "outer": False} | more)


def pair(*others, positive=False, state=None, **twin):
    """The restart migration of a container whose twin is on pve3."""
    guests = (CT, replace(CT, vmid=201, name="dns2", node="pve3", **twin), *others)
    rule = HaRule("dns", "resource-affinity", tuple(guest.sid for guest in guests), positive=positive)
    return move(CT, state={"guests": guests, "ha_rules": (rule,)} | (state or {}))


def mapped(volume, kind, guest=VM, key="scsi0", **options):
    storages = (*STORAGES, Storage("new", kind, DISKS, where="new", **options))
    return move(guest, {key: f"{volume},size=8G"}, state={"storages": storages}, storage_map={"": "new"})


def verdict(facts, kind):
    return "".join(found.severity.value for found in judged(facts) if found.id == kind)


ZVOL, QCOW2 = "tank:vm-104-disk-0", "local:104/vm-104-disk-0.qcow2"
NAT, OTHER_NAT = addressed("192.168.1.1/24"), addressed("192.168.2.1/24")
PVE3_OFF = {"nodes": (*NODES[:2], replace(NODES[2], status="offline"))}
FIXTURES = [
    Fixture("network-split", network, lambda: network(WIRED)),
    Fixture("network-joined", lambda: beside_strangers(""), lambda: beside_strangers(",tag=20")),
    Fixture("last-twin", lambda: pair(status="io-error"), pair),
    Fixture("uplink-lost", lambda: network(WIRED, INNER), lambda: network(WIRED)),
    Fixture("last-twin", lambda: pair(status="stopped", hastate="error"), pair),
    Fixture("snapshots-unsupported", lambda: mapped(ZVOL, "dir"), lambda: mapped(ZVOL, "lvmthin")),
]
SPLITS = {
    "private bridge": (network(), "block"),
    "the peer goes elsewhere": (network(whereabouts=Whereabouts(going={105: "pve3"})), "block"),
    "the peer went elsewhere": (
        network(app=replace(APP, node="pve3"), whereabouts=Whereabouts({105: "pve1"})),
        "block",
    ),
    "trunk": (network(replace(INNER, vlan_aware=True), nic=",tag=5"), "block"),
    "no way out": (network(outer=False), "warn"),
    "NAT": (network(NAT), "warn"),
    "Open vSwitch": (network(replace(INNER, type="OVSBridge")), "warn"),
    "simple zone": (network(None, state={"vnets": VNET, "zones": (Zone("zone", "simple"),)}), "warn"),
    "VXLAN zone": (network(None, state={"vnets": VNET, "zones": (Zone("zone", "vxlan"),)}), ""),
    "VXLAN port": (network(replace(INNER, ports=("vxlan1",))), ""),
    "the node is reached over it": (network(addressed("10.0.0.11/24")), ""),
    "the peer is stopped": (network(app=stopped(APP)), ""),
    "the guest is stopped": (network(guest=stopped(VM)), ""),
    "link down": (network(nic=",link_down=1"), ""),
    "another VLAN": (network(nic=",tag=5"), ""),
    "the peer of another node": (network(app=replace(APP, node="pve3")), ""),
    "a visitor": (network(whereabouts=Whereabouts({105: "pve3"})), ""),
    "the peer follows": (network(whereabouts=Whereabouts(going={105: "pve2"})), ""),
    "the peer is shut down": (network(whereabouts=Whereabouts(off={105})), ""),
    "the way home": (network(homeward=True), ""),
}
UPLINKS = {
    "no port there": (routed(WIRED, INNER), "block"),
    "another subnet": (routed(NAT, OTHER_NAT), "block"),
    "no address there": (routed(NAT, INNER), "block"),
    "restart of a VM": (routed(NAT, OTHER_NAT, mode=Mode.RESTART), "block"),
    "container, fixed": (routed(NAT, OTHER_NAT, guest=replace(VM, type="lxc"), ip="192.168.1.5/24"), "block"),
    "container, DHCP": (routed(NAT, OTHER_NAT, guest=replace(VM, type="lxc")), "warn"),
    "the same gateway": (routed(NAT, NAT), "warn"),
    "one subnet": (routed(NAT, addressed("192.168.1.2/24")), "warn"),
    "another way out": (routed(NAT, OTHER_NAT, outer=True), "warn"),
    "back to its subnet": (routed(NAT, OTHER_NAT, ip="192.168.2.5/24"), ""),
    "no gateway": (routed(INNER, INNER), ""),
    "ports and addresses": (routed(replace(NAT, ports=("eno2",)), replace(OTHER_NAT, ports=("eno2",))), ""),
    "stopped": (routed(NAT, OTHER_NAT, guest=stopped(VM)), ""),
}
TWINS = {
    "error": (pair(status="stopped", hastate="error"), "block"),
    "recovery": (pair(status="stopped", hastate="recovery"), "block"),
    "dead node": (pair(status="unknown", hastate="started", state=PVE3_OFF), "block"),
    "drained node": (pair(status="stopped", state={"work": (WorkSummary("drain", "pve3", stopped=1),)}), "block"),
    "cold standby": (pair(status="stopped", hastate="stopped"), "warn"),
    "restart migration": (pair(status="stopped", hastate="relocate"), "warn"),
    "not reported yet": (pair(status="unknown", hastate="started"), ""),
    "a third one runs": (pair(replace(CT, vmid=202), status="stopped", hastate="error"), ""),
    "positive affinity": (pair(positive=True, status="stopped", hastate="error"), ""),
    "live migration": (replace(pair(status="stopped", hastate="error"), mode=Mode.ONLINE), ""),
}


@pytest.mark.parametrize(
    ("kind", "facts", "expected"),
    [
        pytest.param(kind, *case, id=f"{kind}: {name}")
        for kind, cases in {"network-split": SPLITS, "uplink-lost": UPLINKS, "last-twin": TWINS}.items()
        for name, case in cases.items()
    ],
)
def test_what_blocks_and_what_warns(kind, facts, expected):
    assert verdict(facts, kind) == expected


@pytest.mark.parametrize(
    ("facts", "advice"),
    [
        (mapped(ZVOL, "dir"), "format=qcow2"),
        (mapped(ZVOL, "lvm", chained=True), "format=qcow2"),
        (mapped(QCOW2, "lvm"), "choose a storage"),
        (mapped(ZVOL, "dir", key="tpmstate0"), "format=qcow2"),
        (mapped("tank:subvol-200-disk-0", "dir", CT, "rootfs"), "choose a storage"),
        (mapped(QCOW2, "lvm", chained=True), None),
        (mapped(QCOW2, "zfspool"), None),
        (mapped(QCOW2, "dir"), None),
        (mapped("local:104/vm-104-disk-0.raw", "lvm"), None),
        (mapped(ZVOL, "third-party"), None),
        (mapped(ZVOL, "dir", key="unused0"), None),
        (mapped(ZVOL, "dir", replace(stopped(VM), template=True)), None),
    ],
)
def test_the_format_is_only_advised_where_it_helps(facts, advice):
    remedies = [found.remedy for found in judged(facts) if found.id == "snapshots-unsupported"]
    assert [advice in remedy for remedy in remedies] == [True] if advice else not remedies
