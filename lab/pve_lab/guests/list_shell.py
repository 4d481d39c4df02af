# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``qm list`` and ``pct list`` (CLI/qm.pm, CLI/pct.pm). They need no quorum, and print nothing without a guest."""

from __future__ import annotations

from pve_lab.control import shell_command
from pve_lab.errors import Die
from pve_lab.guests.status import ct_status, vm_status
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.pve.pmxcfs import VmEntry

_VM_ROW = "{:>10} {:<20} {:<10} {:<10} {:>12} {:<10}\n"
_CT_ROW = "{:<10} {:<10} {:<12} {:<20}\n"


@shell_command("qm list")
def qm_list(cluster: Cluster, node: Node, words: list[str]) -> str:
    """A paused VM is ``running``, unless ``--full`` asks QEMU."""
    if words not in ([], ["--full"], ["--full", "0"], ["--full", "1"]):
        raise Die("400 unable to parse option\nqm list  [OPTIONS]")
    full = bool(words) and words[-1] != "0"
    rows = ""
    for entry in _guests_on(cluster, node, "qemu"):
        vm = vm_status(cluster, entry, full)
        status, disk = vm.get("qmpstatus", vm["status"]), f"{vm['maxdisk'] / 2**30:.2f}"
        rows += _VM_ROW.format(entry.vmid, vm["name"], status, vm["maxmem"] // 2**20, disk, vm.get("pid", 0))
    return rows and _VM_ROW.format("VMID", "NAME", "STATUS", "MEM(MB)", "BOOTDISK(GB)", "PID") + rows


@shell_command("pct list")
def pct_list(cluster: Cluster, node: Node, words: list[str]) -> str:
    if words:
        raise Die("400 unable to parse option\npct list")
    rows = ""
    for entry in _guests_on(cluster, node, "lxc"):
        container = ct_status(cluster, entry)
        rows += _CT_ROW.format(entry.vmid, container["status"], container.get("lock", ""), container["name"])
    return rows and _CT_ROW.format("VMID", "Status", "Lock", "Name") + rows


def _guests_on(cluster: Cluster, node: Node, type: str) -> list[VmEntry]:
    return [
        entry for _vmid, entry in sorted(cluster.fs.vmlist.items()) if (entry.node, entry.type) == (node.name, type)
    ]
