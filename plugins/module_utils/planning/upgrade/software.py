# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sums up what the nodes have reported of their updates."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ...common.grouped import group_by_key
from ...common.propstring import natural_sort_key
from ...model.software.hypervisor import KERNEL, MANAGER, differing_versions
from ...model.software.installation import HeldBack, Software, VersionChange
from ...model.software.old_code import QEMU_PACKAGE
from .progress import NodeStep, UpgradeProgress

_PARTS = {
    "Proxmox VE": MANAGER,
    "kernel": KERNEL,
    "QEMU": QEMU_PACKAGE,
    "LXC": "lxc-pve",
    "ZFS": "zfsutils-linux",
    "corosync": "corosync",
    "Ceph": "ceph-common",
}
"""The parts of the hypervisor, each with the package by whose version people know it."""

Checked = Mapping[str, Any]
"""A result of ``node_packages``. What the user's own tasks report may lack anything."""


def summarize_software(checks: Mapping[str, Checked], progress: UpgradeProgress, *, has_file: bool) -> Software:
    """Summarize which versions the nodes will get and which packages are held back.

    :param checks: the result of ``node_packages`` for each node that gets packages.
    :param has_file: whether this run was given a file of versions.
    """
    origin, limit = _origin(progress, has_file)
    reasons = {"hold": "by apt-mark hold", "dependencies": "by missing dependencies", "limit": limit}
    nodes = sorted(checks, key=natural_sort_key)
    unknown, parts, packages, held_back = [], [], [], []
    for node in nodes:
        check = checks[node]
        if not _is_complete(check):
            unknown.append(node)
            continue
        parts += [(part, node) for part in _component_versions(check)]
        packages += [((row["name"], row["old"] or "", row["new"] or ""), node) for row in check["packages"]]
        held_back += [((row["name"], row["newest"], reasons[row["why"]]), node) for row in check.get("held_back", ())]
    parts.sort(key=lambda row: list(_PARTS).index(row[0][0]))
    return Software(
        origin=origin,
        nodes=tuple(nodes),
        unknown=tuple(unknown),
        parts=tuple(VersionChange(*key, tuple(on)) for key, on in group_by_key(parts).items()),
        packages=tuple(VersionChange(*key, tuple(on)) for key, on in sorted(group_by_key(packages).items())),
        held_back=tuple(HeldBack(*key, tuple(on)) for key, on in sorted(group_by_key(held_back).items())),
        cached=any(check.get("refreshed") is False for check in checks.values()),
    )


def _origin(progress: UpgradeProgress, has_file: bool) -> tuple[str, str]:
    """Return where the versions come from, and the same as the reason why a package is held back."""
    if progress.versions:
        for name in progress.nodes_at(NodeStep.DONE):
            installed = progress.nodes[name].versions
            if installed and not has_file and not differing_versions(installed, progress.versions):
                return f"the versions that {name} has got", f"to match {name}"
        if not has_file and not progress.nodes:
            return "the versions that earlier batches have got", "to match earlier batches"
        return "the versions of the file", "by the file of versions"
    if goal := progress.choices.goal:
        return f"the versions for goal={goal}", f"by goal={goal}"
    return "the newest versions of the package sources", ""


def _is_complete(check: Checked) -> bool:
    """Return whether a node's report lists the packages of the version that it will get.

    A node of Proxmox VE 8 cannot always look at the packages of 9, and then reports only those of 8.
    """
    if not {"versions", "packages", "kernel", "next_kernel", "target_version"} <= check.keys():
        return False
    return bool(check["versions"].get(MANAGER) == check["target_version"])


def _component_versions(check: Checked) -> Iterator[tuple[str, str, str]]:
    """Yield name, old and new version of the parts that the node has. Of the kernel, the one that boots counts."""
    before = {row["name"]: row["old"] or "" for row in check["packages"]}
    for part, package in _PARTS.items():
        if package == KERNEL:
            yield part, check["kernel"], check["next_kernel"] or check["kernel"]
        elif new := check["versions"].get(package):
            yield part, before.get(package, new), new
