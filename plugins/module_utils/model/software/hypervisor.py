# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The packages that make a hypervisor, and their versions. All nodes of an upgrade get the same ones."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from functools import cache

from ...common.quantity import format_short_list
from .kernel import kernels_in
from .version import version_sort_key

Versions = Mapping[str, str]
"""Versions by the name of the package. The entry :data:`KERNEL` has the newest kernel."""

MANAGER = "pve-manager"
KERNEL = "kernel"
"""The key of the newest kernel in :data:`Versions`.

Each kernel is a package with a name of its own, and nodes differ in the old ones that they have kept.
"""

_PARTS = {
    "kernel": r"(proxmox|pve)-(kernel|headers)-[0-9].*|proxmox-default-(kernel|headers)|pve-(firmware|headers)",
    "QEMU": r"pve-qemu-kvm|pve-edk2-.*",
    "LXC": r"lxc-pve|lxcfs",
    "ZFS": r"zfs.*|spl|lib(zfs|zfsbootenv|zpool|nvpair|uutil)[0-9]+linux",
    "corosync": r"corosync.*|libcorosync-.*|lib(cfg|cmap|cpg|quorum|votequorum|knet|nozzle)[0-9]+(t64)?",
    "Ceph": r"ceph.*|radosgw|rbd-.*|lib(cephfs|rados|radosstriper|rbd|rgw)[0-9]+|libsqlite3-mod-ceph"
    r"|python3-(ceph.*|rados|rbd|rgw)",
    "Proxmox VE": r"(lib)?(pve|proxmox)-.*|qemu-server|ifupdown2",
}
"""A pattern for the names of each component's packages. The first that matches applies."""

_NEVER_FIXED = re.compile(r".*-keyring|(proxmox|pve)-(kernel|headers)-.*-pve(-signed)?")
_NAME = re.compile(r"[a-z0-9][a-z0-9.+-]{1,99}")
_VERSION = re.compile(r"(\d{1,9}:)?\d[A-Za-z0-9.+~-]{0,99}")


@cache
def component_of(package: str) -> str | None:
    """Return the hypervisor component of a package, such as ``QEMU``; None for other packages."""
    if _NEVER_FIXED.fullmatch(package):
        return None
    return next((part for part, pattern in _PARTS.items() if re.fullmatch(pattern, package)), None)


def hypervisor_versions(packages: Mapping[str, str], kernels: Iterable[str] = ()) -> dict[str, str]:
    """Return the versions of a node's hypervisor packages and of its newest kernel.

    :param kernels: the kernels that the node's boot loader knows.
    """
    found = {name: version for name, version in packages.items() if component_of(name)}
    if kernel := newest_version([*kernels, *kernels_in(packages)]):
        found[KERNEL] = kernel
    return dict(sorted(found.items()))


@cache
def why_invalid(name: str, version: str) -> str:
    """Return why a package name and version from a file or a record are invalid; empty if valid."""
    if not _NAME.fullmatch(name):
        return f"{name[:60]!r} is not the name of a package"
    if name != KERNEL and not component_of(name):
        return f"{name} is not a package of the kernel, Proxmox VE, QEMU, LXC, ZFS, corosync or Ceph"
    if not _VERSION.fullmatch(version):
        return f"{version[:60]!r} is not a version of {name}"
    return ""


def differing_versions(versions: Versions, reference: Versions) -> dict[str, str]:
    """Return the entries of ``versions`` for which the reference has another version."""
    return {name: version for name, version in versions.items() if reference.get(name, version) != version}


def format_versions(versions: Versions) -> str:
    """Format versions as ``pve-manager 9.2.11, kernel 7.0.2-1-pve and 3 more``, best known first."""
    names = sorted(versions, key=lambda name: (name != MANAGER, name != KERNEL, name != "pve-qemu-kvm", name))
    return format_short_list([f"{name} {versions[name]}" for name in names], 4)


def meets_goal(version: str, goal: str) -> bool:
    """Return whether a version is the goal ``9.2.11``, or belongs to the goal ``9.2``."""
    return re.match(rf"{re.escape(goal)}(?!\d)", version) is not None


def exceeds_goal(version: str, goal: str) -> bool:
    """Return whether a version is newer than the goal, and does not belong to it."""
    return not meets_goal(version, goal) and is_newer(version, goal)


def version_series(version: str) -> str:
    """Return the major and minor number of a version: ``10.1`` for ``10.1.2-4``."""
    return ".".join(version.partition("-")[0].split(".")[:2])


def is_newer(one: str, other: str) -> bool:
    """Return whether ``one`` is a newer version than ``other``, as dpkg compares (deb-version(7)).

    apt has to agree on which versions are too new.
    """
    return version_sort_key(one) > version_sort_key(other)


def newest_version(versions: Iterable[str]) -> str:
    return max(versions, key=version_sort_key, default="")


def oldest_version(versions: Iterable[str]) -> str:
    return min(versions, key=version_sort_key, default="")
