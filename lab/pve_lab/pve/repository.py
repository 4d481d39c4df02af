# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The versions that a node can install. Like those of Proxmox, the repositories keep the older ones."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING

from pve_lab.pve.releases import PROFILES, parts
from pve_lab.pve.upgrade import KERNEL, SIGNED, installable, kernel_package

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node

_NEEDED_BY_MANAGER = re.compile(r"libpve-.*|qemu-server|pve-(container|cluster|ha-manager)")


def is_kernel(name: str) -> bool:
    return name.startswith(KERNEL) and name.endswith(SIGNED)


def offered(cluster: Cluster, node: Node) -> list[tuple[str, str]]:
    """Return name and version of the updates, and of what was published before them. The newest come first."""
    repository = cluster.file.get("repository", {})
    found = {*node.packages_pending.items(), *map(tuple, repository.get("superseded", ()))}
    target = parts(node.packages_pending.get("pve-manager", "0"))
    for release in () if repository.get("pruned") else PROFILES.values():
        if node.release < parts(release.version) < target and release.release[0] == target[0]:
            found |= {*release.packages, (kernel_package(release.kernel), release.kernel.removesuffix("-pve"))}
    return sorted(found, key=lambda row: (parts(row[1]), row), reverse=True)


def dependencies(name: str, version: str) -> dict[str, str]:
    """Return the least versions that a package needs. Only pve-manager has any."""
    release = next((item for item in PROFILES.values() if (name, item.version) == ("pve-manager", version)), None)
    return {key: least for key, least in (release.packages if release else ()) if _NEEDED_BY_MANAGER.fullmatch(key)}


def candidates(cluster: Cluster, node: Node, hidden: Collection[tuple[str, str]]) -> dict[str, str]:
    """Return what an upgrade installs if these versions have a negative priority."""
    visible = [row for row in offered(cluster, node) if row not in hidden]
    found = {}
    for name, version in installable(node).items():
        if (name, version) not in hidden:
            found[name] = version
        elif is_kernel(name):
            # On a node, the package of the kernel's series depends on it.
            present = max(parts(kernel) for kernel in (node.kernel, *node.kernels))
            found.update([row for row in visible if is_kernel(row[0]) and parts(row[1]) > present][:1])
        else:
            present = parts(node.packages.get(name, "0"))
            found.update([row for row in visible if row[0] == name and parts(row[1]) > present][:1])
    return found


def publish(cluster: Cluster, updates: Mapping[str, str], *, prune: bool = False) -> None:
    """Offer new versions to all nodes. :param prune: the repositories drop all but their newest versions."""
    repository = cluster.file.setdefault("repository", {})
    superseded = {tuple(row) for row in repository.get("superseded", ())}
    for node in cluster.nodes.values():
        for name in list(node.packages_pending):
            if name in updates or (is_kernel(name) and any(map(is_kernel, updates))):
                superseded.add((name, node.packages_pending.pop(name)))
        for name, version in updates.items():
            if node.packages.get(name) != version and (name in node.packages or is_kernel(name)):
                node.packages_pending[name] = version
    repository["superseded"] = [] if prune else sorted(map(list, superseded))
    repository["pruned"] = prune or repository.get("pruned", False)
