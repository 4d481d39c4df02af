# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Changes of Proxmox VE's packages, with the first version that has them on each branch.

One number is not enough: 8.3.5 can have a fix that 9.0.11 lacks. The values are from ``debian/changelog`` of the
branches ``master`` and ``stable-bookworm``.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from .version import is_older_version


@dataclass(frozen=True, slots=True)
class Threshold:
    """The versions from which a package has a change.

    :ivar first: the first version with the change on the main branch. All later major versions have the change too.
    :ivar backports: the first version with the change in each earlier major version that got it.
    """

    package: str
    first: str
    backports: tuple[str, ...] = ()

    def needed_by(self, version: str) -> str:
        """Return the first version with the change that ``version`` can be updated to.

        That version is on the branch of ``version`` if this branch has a backport.
        """
        major = version.partition(".")[0]
        return next((backport for backport in self.backports if backport.partition(".")[0] == major), self.first)

    def is_in(self, packages: Mapping[str, str]) -> bool:
        """Return whether a node with these packages is known to have the change."""
        return self.package in packages and not self.is_missing_from(packages)

    def is_missing_from(self, packages: Mapping[str, str]) -> bool:
        """Return whether a node with these packages is known to lack the change."""
        version = packages.get(self.package)
        return version is not None and is_older_version(version, self.needed_by(version))


PORTS_BY_KIND = Threshold("libpve-common-perl", "9.1.1", ("8.3.5",))
"""A card of any name is recognized as the port for a VLAN tag. Bonds and VLANs need the two changes below."""
BOND_AS_PORT = Threshold("libpve-common-perl", "9.1.3", ("8.3.6",))
VLAN_AS_PORT = Threshold("libpve-common-perl", "9.1.4", ("8.3.7",))

INHERITS_MTU = Threshold("qemu-server", "9.0.3")
"""A VirtIO device without an MTU of its own gets that of its bridge."""
HANDS_OVER_MTU = Threshold("qemu-server", "9.0.20", ("8.4.2",))
"""The source of a live move sends ``nets-host-mtu``, and the target understands it."""
MIRRORS_BESIDE_PATHS = Threshold("qemu-server", "9.2.16")
"""The target of a live move with local disks passes over a drive that is a shared path. Before, it fails on that."""
SPARES_TARGETS_OF_8 = Threshold("qemu-server", "9.0.0", ("8.4.3",))
"""Only on Proxmox VE 8: the source sends ``nets-host-mtu`` to a target of 8 only for devices with ``mtu=1``."""

CERTIFICATES_2023W = Threshold("qemu-server", "9.1.4", ("8.4.6",))
CERTIFICATES_2023K = Threshold("qemu-server", "9.1.5", ("8.4.6",))
"""An EFI disk can have ``ms-cert=2023k``. The threshold above is for ``ms-cert=2023w``."""

SENDS_ENCRYPTED = Threshold("libpve-storage-perl", "9.1.3")
"""Encrypted ZFS volumes can be sent, and a received one gets the encryption of its parent."""

CPU_MODEL_PRIVILEGE = Threshold("qemu-server", "9.1.13")
"""A custom CPU model needs ``Mapping.Use`` on its own path, and no longer ``Sys.Audit`` on ``/nodes``."""

PINNING_TOOL = Threshold("pve-manager", "9.0.0", ("8.4.9",))
"""``pve-network-interface-pinning`` exists."""


def recognizes_port_kind(kind: str, packages: Mapping[str, str]) -> bool:
    """Return whether a node's packages recognize this kind of interface as the port for a VLAN tag.

    This applies to nodes that recognize ports by their kind. In doubt, the answer is yes.
    """
    needed = {"bond": BOND_AS_PORT, "vlan": VLAN_AS_PORT}.get(kind)
    return needed is None or not needed.is_missing_from(packages)
