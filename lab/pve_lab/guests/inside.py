# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What happens inside a running guest: what it boots, whether it has booted, and what a command comes to there."""

from __future__ import annotations

from typing import TYPE_CHECKING

from pve_lab.guests.drives import drives
from pve_lab.pve.traits import System

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node


MIB = 2**20
READS = {None: 512, False: 60 * MIB, True: 400 * MIB}
"""Bytes that a guest reads from its disks until it finds nothing to boot, until it crashes, and until it has booted."""


def disk_activity(cluster: Cluster, node: Node, vmid: int, uptime: int) -> dict[str, int]:
    """Bytes that a VM has read and written. Only a system that has started goes on with both."""
    started = starts(cluster, node, vmid)[1]
    seconds = uptime if started else 0
    return {"diskread": READS[started] * min(20, uptime) // 20 + seconds * 2048, "diskwrite": seconds * 4096}


def has_booted(cluster: Cluster, node: Node, vmid: int) -> bool:
    process, needs = node.running.get(vmid), cluster.trait(vmid).boot_seconds
    if process is None or needs is None or cluster.engine.now - process.started < needs:
        return False
    return bool(starts(cluster, node, vmid)[1])


def starts(cluster: Cluster, node: Node, vmid: int) -> tuple[System, bool | None]:
    """The system that the firmware of a guest loads, and whether it has the driver for its disk; None: there is none.

    Only imported disks say what is on them. For all others, the traits of the guest do.
    """
    config = cluster.config(cluster.entry_on(node, node.running[vmid].type, vmid)).current
    known: dict[str, System] = {}
    for drive in drives(config):
        volume = cluster.storages.find(drive.volid, node.name)
        if volume is not None and volume.system is not None:
            known[drive.key] = volume.system
    if not known:
        traits = cluster.trait(vmid)
        return System(guest_agent=traits.guest_agent), (traits.boot_seconds is not None) if traits.bootable else None
    boot, efi = config.get("boot", ""), config.get("bios") == "ovmf"
    for key in boot.removeprefix("order=").split(";") if boot.startswith("order=") else known:
        system, controller = known.get(key, System()), _controller(config, key)
        if system.drivers and system.efi == efi and not (efi and controller.startswith("lsi")):
            return system, controller in system.drivers
    return System(), None


def _controller(config: dict[str, str], key: str) -> str:
    bus = key.rstrip("0123456789")
    kind = config.get("scsihw", "lsi") if bus == "scsi" else bus
    return "virtio" if kind.startswith("virtio") else kind


def run_inside(cluster: Cluster, node: Node, vmid: int, command: str) -> int:
    """Return the exit code: every command succeeds once the guest has booted, except those that its file names."""
    failing = any(text in command for text in cluster.trait(vmid).failing)
    return int(failing or not has_booted(cluster, node, vmid))
