# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The packages of the boot loader that a node uses. Without them, it is no longer updated, or is gone."""

from __future__ import annotations

import re
from collections.abc import Collection

from ...api.errors import Blocked
from ...common.quantity import join_with_and
from ..node.host import Host

SYSTEMD_BOOT = "systemd-boot"
"""This package has ``bootctl`` in Debian 12. In 13 it has only the hooks that compete with ``proxmox-boot-tool``."""
_BOOTCTL = "systemd-boot-tools"

_GRUB_BIOS = frozenset({"grub-pc", "grub-pc-bin"})
_GRUB_UEFI = frozenset({"grub-efi-amd64", "grub-efi-amd64-bin", "grub-efi-arm64", "grub-efi-arm64-bin"})
_SIGNED = frozenset({"shim-signed", "grub-efi-amd64-signed", "grub-efi-arm64-signed"})
_SYSTEMD = frozenset({SYSTEMD_BOOT, "systemd-boot-efi", _BOOTCTL})
_ALL = _GRUB_BIOS | _GRUB_UEFI | _SIGNED | _SYSTEMD


def boots_with_uefi(host: Host) -> bool:
    return not host.run(("cat", "/sys/firmware/efi/fw_platform_size"))[0].rc


def require_boot_loader(host: Host, node: str, before: Collection[str], after: Collection[str]) -> None:
    """Check that an upgrade removes no package of the boot loader that the node uses.

    :raises Blocked: the upgrade would remove such a package.
    """
    removed = _ALL.intersection(before).difference(after)
    if not removed:
        return
    partitions, current, secure_boot = host.run(
        ("proxmox-boot-tool", "status"),
        ("bootctl", "status"),
        ("mokutil", "--sb-state"),
    )
    configured = " ".join(re.findall(r"is configured with: (.*)", partitions.text))
    needed = (
        _uefi_boot_packages(configured, current.text, secure_boot.text) if boots_with_uefi(host) else set(_GRUB_BIOS)
    )
    if needed.isdisjoint({*before, *after}):
        # The node boots somehow, so whatever it has may be what it uses.
        needed = set(_ALL)
    if configured and _BOOTCTL in after:
        needed.discard(SYSTEMD_BOOT)
    if lost := sorted(removed & needed):
        raise Blocked(
            f"The upgrade would remove {join_with_and(lost)} from {node}, which needs that to boot. Run apt-get -s"
            " full-upgrade there, and correct its package sources or held packages."
        )


def _uefi_boot_packages(configured: str, current: str, secure_boot: str) -> set[str]:
    """Return the boot loader packages that a node with UEFI needs.

    :param configured: the boot loaders that ``proxmox-boot-tool`` reports for its partitions. It calls systemd-boot
        ``uefi``.
    """
    needed: set[str] = set()
    if re.search(r"\b(uefi|systemd-boot) \(", configured) or re.search(r"Product: systemd-boot", current):
        needed |= _SYSTEMD
    if "grub" in configured or not needed:
        needed |= _GRUB_UEFI
        if "SecureBoot disabled" not in secure_boot:
            needed |= _SIGNED
    return needed
