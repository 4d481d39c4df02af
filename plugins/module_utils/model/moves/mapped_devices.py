# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The free devices of a PCI mapping. Each is reserved for one running VM (docs/proxmox-ve.md §1.3)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from ...common.propstring import parse_properties
from ..cluster.mapping import ResourceMapping
from ..guests.guest_config import GuestConfig
from ..state import ClusterState


def wanted_device_counts(config: GuestConfig | None) -> Counter[str]:
    """Return how many devices a VM takes of each mapping. Mediated devices are shared."""
    devices = config.devices if config is not None else ()
    return Counter(
        device.mapping
        for device in devices
        if device.kind == "hostpci" and device.mapping and "mdev" not in parse_properties(device.value, "host")
    )


def device_counts_by_vm(state: ClusterState, mapping: ResourceMapping, node: str, vmids: Iterable[int]) -> Counter[int]:
    """Return how many of a mapping's devices on a node each of these VMs takes.

    Use by address or through another mapping counts too.
    """
    paths = _device_paths(mapping, node)
    found = Counter[int]()
    for config in filter(None, map(state.config, vmids)):
        for name, number in wanted_device_counts(config).items():
            other = state.mapping("pci", name)
            if other is not None and other.on(node) and _device_paths(other, node) <= paths:
                found[config.vmid] += number
        for device in config.devices:
            address = parse_properties(device.value, "host").get("host", "")
            if device.kind == "hostpci" and address and any(_addresses_overlap(address, path) for path in paths):
                found[config.vmid] += 1
    return found


def mapped_device_count(mapping: ResourceMapping, node: str) -> int:
    """Return how many devices a mapping has on a node."""
    return len(_device_paths(mapping, node))


def free_devices(state: ClusterState) -> dict[tuple[str, str], int]:
    """Return the number of unused PCI devices, by mapping and node.

    VMs whose configuration was not read are not counted.
    """
    found = {}
    for mapping in state.mappings:
        if mapping.kind != "pci":
            continue
        for node in {device.node for device in mapping.devices}:
            running = (guest.vmid for guest in state.guests_on(node) if guest.running)
            taken = device_counts_by_vm(state, mapping, node, running).total()
            found[mapping.name, node] = mapped_device_count(mapping, node) - taken
    return found


def _device_paths(mapping: ResourceMapping, node: str) -> set[str]:
    return {device.path or "" for device in mapping.devices if device.node == node}


def _addresses_overlap(first: str, second: str) -> bool:
    """Return whether two PCI addresses have a device in common.

    Both may list several addresses. One without a function, such as ``41:00``, stands for all functions.
    """
    ones = [item.removeprefix("0000:") for item in first.split(";") if item]
    others = [item.removeprefix("0000:") for item in second.split(";") if item]
    return any(one.startswith(other) or other.startswith(one) for one in ones for other in others)
