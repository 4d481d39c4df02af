# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The free devices of a PCI mapping. Each is reserved for one running VM (docs/proxmox-ve.md §1.3)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from .guest_config import GuestConfig
from .mapping import ResourceMapping
from .propstring import properties
from .state import ClusterState


def wanted(config: GuestConfig | None) -> Counter[str]:
    """Return how many devices a VM takes of each mapping. Mediated devices are shared."""
    devices = config.devices if config is not None else ()
    return Counter(
        device.mapping
        for device in devices
        if device.kind == "hostpci" and device.mapping and "mdev" not in properties(device.value, "host")
    )


def holders(state: ClusterState, mapping: ResourceMapping, node: str, vmids: Iterable[int]) -> Counter[int]:
    """Return how many of the mapping's devices each of these VMs takes there, also by address or by another mapping."""
    paths = _paths(mapping, node)
    found = Counter[int]()
    for config in filter(None, map(state.config, vmids)):
        for name, number in wanted(config).items():
            other = state.mapping("pci", name)
            if other is not None and other.on(node) and _paths(other, node) <= paths:
                found[config.vmid] += number
        for device in config.devices:
            address = properties(device.value, "host").get("host", "")
            if device.kind == "hostpci" and address and any(_overlap(address, path) for path in paths):
                found[config.vmid] += 1
    return found


def capacity(mapping: ResourceMapping, node: str) -> int:
    return len(_paths(mapping, node))


def free_devices(state: ClusterState) -> dict[tuple[str, str], int]:
    """Return the number by mapping and node. VMs whose configuration was not read are not counted."""
    found = {}
    for mapping in (item for item in state.mappings if item.kind == "pci"):
        for node in {device.node for device in mapping.devices}:
            running = (guest.vmid for guest in state.guests_on(node) if guest.running)
            found[mapping.name, node] = capacity(mapping, node) - holders(state, mapping, node, running).total()
    return found


def _paths(mapping: ResourceMapping, node: str) -> set[str]:
    return {device.path or "" for device in mapping.devices if device.node == node}


def _overlap(first: str, second: str) -> bool:
    """Both may list several addresses. One without a function, such as ``41:00``, stands for all functions."""
    ones, others = ([item.removeprefix("0000:") for item in text.split(";") if item] for text in (first, second))
    return any(one.startswith(other) or other.startswith(one) for one in ones for other in others)
