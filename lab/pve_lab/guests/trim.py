# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``guest-fstrim``: the guest tells its disks which blocks it does not need, and thin pools get them back."""

from __future__ import annotations

from typing import TYPE_CHECKING

from pve_lab.guests.drives import drives
from pve_lab.guests.inside import starts
from pve_lab.pve.formats import GuestConfig, parse_property_string

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node


def trim(cluster: Cluster, node: Node, vmid: int) -> int:
    """Return the bytes that the guest says it has trimmed. QEMU drops the requests of drives without ``discard``."""
    reported = 0
    for drive in drives(cluster.config_on(node, "qemu", vmid).current):
        volume = cluster.storages.find(drive.volid, node.name) if drive.storage and not drive.cdrom else None
        if volume is None:
            continue
        reported += max(0, volume.size - volume.used + volume.zeroes)
        if drive.options.get("discard") == "on":
            volume.used -= volume.zeroes
            volume.zeroes = 0
    return reported


def trims_after_moves(config: GuestConfig) -> bool:
    """Return whether Proxmox VE itself asks the agent for a trim after it has mirrored disks of the VM."""
    agent = parse_property_string(config.current.get("agent", ""), "enabled")
    return agent.get("enabled") == agent.get("fstrim_cloned_disks") == "1"


def trim_if_agent_runs(cluster: Cluster, node: Node, vmid: int) -> None:
    if vmid in node.running and starts(cluster, node, vmid)[0].guest_agent:
        trim(cluster, node, vmid)
