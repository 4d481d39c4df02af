# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``nodes:`` of a copy: release, packages, hardware and network."""

from __future__ import annotations

import ipaddress
import re
from collections import Counter
from typing import Any

from pve_lab.cluster_file.nodes import INTERFACE_TYPES
from pve_lab.cluster_file.reader import Map, as_list, as_names
from pve_lab.pve.releases import parts, profile
from pve_lab.pve.upgrade import KERNEL, SIGNED, kernel_package
from pve_lab.snapshot.guests import Guests
from pve_lab.snapshot.notes import Notes
from pve_lab.snapshot.observed import Observed
from pve_lab.snapshot.source import Source, rows

_VERSION = re.compile(r"\d+\.\d+\.\d+(?:~\d+)?")
_SERIES = re.compile(rf"{KERNEL}\d+\.\d+$")
_IMAGE = re.compile(rf"{KERNEL}(\d.*-pve)(?:{SIGNED})?$")


def nodes(source: Source, notes: Notes, observed: Observed, guests: Guests) -> dict[str, dict[str, Any]]:
    """One entry for each node. What an offline node did not tell is taken from the others."""
    facts = {row.text("name", ""): row for row in source.rows("node_facts")}
    found: dict[str, dict[str, Any]] = {}
    for name, item in _in_order(source):
        own = facts.get(name) or Map(item.where, {})
        found[name] = _node(own, len(found) + 1) | _alive(item, own, guests.memory.get(name, 0))
        if (arch := item.text("arch", "x86_64")) != "x86_64":
            found[name].setdefault("cpu", {})["arch"] = arch
    _fill_in(found)
    _links(found, notes, observed)
    if not any("updates" in node for node in found.values()):
        notes.add("No pending updates are known. To rehearse an upgrade, run apt-get update on the nodes first.")
    return found


def _in_order(source: Source) -> list[tuple[str, Map]]:
    """The node that answered comes first: it is the one that a lab is asked through."""
    known = [(row.text("name", ""), row) for row in source.rows("nodes")]
    return sorted(known, key=lambda item: item[0] != source.text("local"))


def _alive(item: Map, facts: Map, by_guests: int) -> dict[str, Any]:
    """What the list of nodes says; ``facts`` of this node are more precise.

    :param by_guests: bytes of memory that guests use there.
    """
    found: dict[str, Any] = {}
    if item.text("status") != "online":
        found["state"] = "offline"
    memory = facts.size("memory_total") or item.size("maxmem")
    if memory:
        found["memory"] = memory
    used = item.size("mem")
    if used:
        cache = facts.size("zfs_cache") or 0
        found["memory_used"] = max(0, used - by_guests - cache)
        if cache:
            found["zfs_cache"] = cache
    return found


def _node(facts: Map, number: int) -> dict[str, Any]:
    version = _VERSION.match(facts.text("version", ""))
    packages = {name: str(value) for name, value in facts.map("packages").rest() if not _SERIES.match(name)}
    links = [address for address in facts.names("links") if _valid(address)]
    found = {
        "version": version[0] if version else None,
        "qemu": packages.get("pve-qemu-kvm", "").partition("-")[0],
        "kernel": facts.text("kernel"),
        "kernels": [image[1] for name in packages if (image := _IMAGE.match(name))],
        "cpu": _cpu(facts.map("cpu")),
        "swap": facts.size("swap_total"),
        "uptime": facts.integer("uptime"),
        "packages": packages,
        "updates": _updates(facts),
        "address": facts.text("address"),
        "links": links,
    }
    network = _network(facts)
    if network and _placed(network, found):
        _beyond_the_list(network, facts.map("network"), number)
        found["network"] = network
    return {key: value for key, value in found.items() if value not in (None, "", [], {})}


def _cpu(cpu: Map) -> dict[str, Any]:
    found = {
        "vendor": cpu.text("vendor"),
        "model": cpu.text("model"),
        "flags": cpu.names("flags"),
        "sockets": cpu.integer("sockets"),
        "cores": cpu.integer("cores"),
        "cpus": cpu.integer("threads"),
        "mhz": f"{cpu.number('mhz', 0.0):.3f}",
    }
    return {key: value for key, value in found.items() if value} if found["model"] else {}


def _updates(facts: Map) -> dict[str, str]:
    """Packages that wait. A new release may bring a kernel of another series, which the snapshot does not show."""
    waiting = {name: str(value) for name, value in facts.map("updates").rest()}
    release = parts(waiting.get("pve-manager", ""))[:2]
    kernels = {value for name, value in waiting.items() if _SERIES.match(name)}
    if not kernels and release > parts(facts.text("release", "99"))[:2]:
        kernels = {profile(release).kernel.removesuffix("-pve")}
    updates = {name: value for name, value in waiting.items() if not _SERIES.match(name)}
    return updates | {kernel_package(f"{kernel}-pve"): kernel for kernel in kernels}


def _network(facts: Map) -> dict[str, dict[str, Any]]:
    found = {}
    for item in rows(facts.at("interfaces"), facts.take("interfaces")):
        kind = item.text("type", "eth")
        nic: dict[str, Any] = {
            "type": kind if kind in INTERFACE_TYPES else "eth",
            "active": item.flag("active"),
            "address": [address for address in item.names("addresses") if "/" in address and _valid(address)],
            "dhcp": item.flag("dynamic"),
            "gateway": next((address for address in item.names("gateways") if "." in address), None),
            "mtu": item.integer("mtu"),
            "slaves" if kind == "bond" else "ports": item.names("ports"),
            "vlan": item.integer("vlan"),
            "raw_device": item.text("raw_device"),
        }
        nic = {key: value for key, value in nic.items() if value or key == "active"}
        if item.flag("vlan_aware"):
            nic |= {
                "vlan_aware": True,
                "vids": " ".join("-".join(as_names("vids", span)) for span in item.rows("vids")),
            }
        found[item.text("name", "")] = nic
    for nic in found.values():
        for key in ("ports", "slaves", "raw_device"):
            # A port that is gone, or one that the API does not list.
            names = [name for name in as_list(key, nic.pop(key, [])) if {name, name.partition(".")[0]} & found.keys()]
            if names:
                nic[key] = names
    return found


def _beyond_the_list(network: dict[str, dict[str, Any]], evidence: Map, number: int) -> None:
    """Add what the snapshot only has evidence of. The address in a network is made up from the node's number."""
    for name in evidence.names("used_bridges"):
        network[name] = {"type": "bridge", "active": True, "listed": False}
    unapplied = evidence.names("unapplied")
    for nic in network.values():
        addresses = [cidr.partition("/")[0] for cidr in nic.get("address", ())]
        if addresses and set(addresses) <= set(unapplied):
            nic["unapplied"] = "pending" if evidence.flag("pending") else "edited"
    if evidence.flag("from_kernel"):
        return
    # Single addresses come first: they are the real ones.
    places = sorted(filter(_valid, evidence.names("reached") + evidence.names("fabrics")), key=lambda text: "/" in text)
    for index, text in enumerate(places):
        place = ipaddress.ip_network(text, strict=False)
        known = [ipaddress.ip_interface(cidr).ip for nic in network.values() for cidr in nic.get("address", ())]
        if not any(address in place for address in known):
            address = place[number % place.num_addresses]
            cidr = f"{address}/{address.max_prefixlen}"
            network[f"dummy{index}"] = {"type": "eth", "active": True, "listed": False, "address": [cidr]}


def _placed(network: dict[str, dict[str, Any]], node: dict[str, Any]) -> bool:
    """Whether an interface has the node's address. One that gets its address by DHCP does not show it."""
    address = node["address"]
    known = [text.partition("/")[0] for nic in network.values() for text in nic.get("address", ())]
    if address in known:
        return True
    dynamic = next((nic for nic in network.values() if nic.get("dhcp") and nic["active"]), None)
    if address and dynamic is not None:
        dynamic["address"] = [f"{address}/{64 if ':' in address else 24}"]
        return True
    node["address"] = known[0] if known and not address else address
    return bool(known) and not address


def _valid(address: str) -> bool:
    try:
        ipaddress.ip_interface(address)
    except ValueError:
        return False
    return "%" not in address


def _fill_in(found: dict[str, dict[str, Any]]) -> None:
    """An offline node is like most others."""
    for key in ("version", "cpu", "memory"):
        known = [node[key] for node in found.values() if key in node]
        if known:
            usual = Counter(map(str, known)).most_common(1)[0][0]
            value = next(item for item in known if str(item) == usual)
            for node in found.values():
                node.setdefault(key, value)


def _links(found: dict[str, dict[str, Any]], notes: Notes, observed: Observed) -> None:
    speeds = observed.link_speeds()
    for name, node in found.items():
        if name in speeds:
            node["link_speed"] = f"{speeds[name] / 125e6:g}Gbit"
        else:
            notes.add("No migration shows how fast the network of {names} is. 10 Gbit/s is assumed.", name)
