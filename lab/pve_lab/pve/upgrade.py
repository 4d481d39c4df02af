# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Packages that wait for a node, and what changes when they are installed and when the node boots.

The daemons serve their new code at once, because their packages reload them; processes of guests keep the QEMU that
they were started with, and the kernel changes with the next boot.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from pve_lab.pve.ceph import Ceph
from pve_lab.pve.releases import NEWEST, parts, profile
from pve_lab.pve.sources import NEW, installed, places

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node, Running

KERNEL = "proxmox-kernel-"
SIGNED = "-signed"
_LIST = "/var/lib/dpkg/info/{}.list"
"""Files of the lab have no times, so this one holds the time at which its package was installed."""
_ENTERPRISE = "/etc/apt/sources.list.d/pve-enterprise.sources"


def kernel_package(kernel: str) -> str:
    """``6.17.4-1-pve`` → ``proxmox-kernel-6.17.4-1-pve-signed``."""
    return f"{KERNEL}{kernel}{SIGNED}"


def pending_for(node: Node, version: str, kernel: str | None) -> dict[str, str]:
    """What an upgrade to ``version`` of pve-manager would install.

    :param kernel: None for the one that came with the release; the node's own for an upgrade without a new kernel.
    """
    base = profile(parts(version))
    wanted = dict(base.packages) | {"pve-manager": version}
    found = {name: text for name, text in wanted.items() if node.packages.get(name) != text}
    kernel = kernel or base.kernel
    if kernel != node.kernel:
        found[kernel_package(kernel)] = kernel.removesuffix("-pve")
    return with_headers(node, found)


def with_headers(node: Node, packages: dict[str, str]) -> dict[str, str]:
    """Add the headers of each kernel for a node with DKMS, which builds nothing without them."""
    kernels = {name: version for name, version in packages.items() if name.startswith(KERNEL) and name.endswith(SIGNED)}
    headers = {name.replace("kernel", "headers").removesuffix(SIGNED): version for name, version in kernels.items()}
    return packages | headers if "dkms" in node.packages else packages


def refresh(node: Node) -> None:
    """Packages of Proxmox VE 9 are there for a node of 8 as long as its sources are those of Debian 13."""
    if node.release < (9, 0) and any(suite == NEW for _uri, suite in places(node.sources)):
        node.packages_pending = pending_for(node, profile(NEWEST).version, None)
    elif node.release < (9, 0) <= parts(node.packages_pending.get("pve-manager", "0")):
        node.packages_pending = {}


def installable(node: Node) -> dict[str, str]:
    """Return the pending packages that are not held."""
    return {name: version for name, version in node.packages_pending.items() if name not in node.held}


def install(cluster: Cluster, node: Node, chosen: dict[str, str] | None = None) -> list[str]:
    """Install these versions, by default all that waits. Return the configuration files that were kept."""
    pending, kept = installable(node) if chosen is None else chosen, []
    node.packages_pending = {name: text for name, text in node.packages_pending.items() if pending.get(name) != text}
    if "ceph" in cluster.file:
        Ceph(cluster).keep_running_version(node)
    if node.release < (9, 0) <= parts(pending.get("pve-manager", "0")):
        kept = [_ENTERPRISE] if _ENTERPRISE in node.sources else []
        node.sources.setdefault(_ENTERPRISE, installed(NEWEST)[_ENTERPRISE])
    for name, version in pending.items():
        if name.startswith(KERNEL) and name.endswith(SIGNED):
            node.kernels.append(name.removeprefix(KERNEL).removesuffix(SIGNED))
        node.packages[name] = version
        node.files[_LIST.format(name)] = str(cluster.engine.now)
    if "pve-manager" in pending:
        node.version = pending["pve-manager"]
        node.repoid = profile(node.release).repoid
    if "pve-qemu-kvm" in pending:
        node.qemu = pending["pve-qemu-kvm"].partition("-")[0]
    cluster.changed(node)
    return kept


def installed_at(node: Node, package: str) -> float:
    """Return when a package was last installed. Those of the cluster file were there before the boot."""
    return float(node.files.get(_LIST.format(package), node.boot_time - 60))


def has_old_qemu(node: Node, process: Running) -> bool:
    """Return whether the program of a VM was replaced after its start."""
    return process.type == "qemu" and (
        process.qemu != node.qemu or process.started < installed_at(node, "pve-qemu-kvm")
    )


def boot_kernel(node: Node) -> str:
    """The kernel that the next boot takes: the pinned one, else the newest."""
    return node.pinned_kernel or max([node.kernel, *node.kernels], key=parts)
