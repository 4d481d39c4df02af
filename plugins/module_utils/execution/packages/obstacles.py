# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the updates of a node are certain to run into later, when its guests have already left."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass

from ...api.errors import MobilityError
from ..node.host import Host
from . import dkms
from .apt import PackageChange
from .boot_loader import SYSTEMD_BOOT, boots_with_uefi
from .checklist import ACCEPT, REMOVE_SYSTEMD_BOOT, is_accepted

CEPH_PACKAGES = ("ceph-base", "ceph-osd", "ceph-mon", "ceph-mgr", "ceph-mds", "ceph")


@dataclass(frozen=True, slots=True)
class Obstacle:
    """A reason why an upgrade would stop halfway.

    :ivar check: the entry of ``accept_checks`` that accepts it.
    :ivar message: the cause and its fix, as sentences.
    """

    check: str
    message: str


def missing_modules(
    host: Host, node: str, kernels: tuple[str, str], packages: Collection[str], installs: Iterable[str]
) -> Iterator[Obstacle]:
    """Yield the DKMS modules of the running kernel that the installation will not build for the next one.

    :param kernels: the running kernel, and the one that will boot.
    :param packages: the packages after the installation.
    :param installs: those among them that are new or get an update.
    """
    running, next_kernel = kernels
    status = host.run(dkms.STATUS)[0]
    try:
        needed, built = (dkms.modules_for(kernel, status, node) for kernel in (running, next_kernel or running))
    except MobilityError:
        yield Obstacle(dkms.CHECK, f"Its DKMS modules are unknown: {status.reason}. See dkms status there.")
        return
    if not dkms.has_headers(next_kernel, packages):
        why = "without its headers. Install headers first (apt-get install proxmox-default-headers)"
    elif not any(next_kernel in name or "dkms" in name for name in installs):
        why = f"because none of its packages changes. Build it first (dkms autoinstall -k {next_kernel})"
    else:
        return
    for module in needed:
        if module not in built:
            yield Obstacle(f"{dkms.CHECK}:{module}", f"DKMS will not build {module} for kernel {next_kernel} {why}.")


def systemd_boot(host: Host, packages: Collection[str], accept: Iterable[str]) -> Iterator[Obstacle]:
    """Yield the package for which ``pve8to9`` fails as soon as a node of 8 has the packages of 9."""
    if SYSTEMD_BOOT in packages and not is_accepted(SYSTEMD_BOOT, accept) and boots_with_uefi(host):
        yield Obstacle(
            ACCEPT + SYSTEMD_BOOT,
            "It needs the package systemd-boot in Proxmox VE 8, and pve8to9 fails for that in 9. Unless you have set up"
            f" systemd-boot by hand, remove it after the upgrade ({REMOVE_SYSTEMD_BOOT}).",
        )


def new_ceph_release(changes: Iterable[PackageChange]) -> Iterator[Obstacle]:
    """Yield a new major release of Ceph, of which Ceph warns as soon as the last OSD runs it."""
    for change in changes:
        old, new = ((version or "").partition(".")[0] for version in (change.old, change.new))
        if change.name in CEPH_PACKAGES and old and new and old != new:
            yield Obstacle(
                "OSD_UPGRADE_FINISHED",
                f"Ceph goes from release {old} to {new}, which needs all monitors restarted before any OSD. This"
                " upgrade goes node by node: upgrade Ceph first, by the guide of Proxmox.",
            )
            return


def unaccepted(obstacles: Iterable[Obstacle], accept: Collection[str]) -> list[Obstacle]:
    return [item for item in obstacles if item.check not in accept and item.check.partition(":")[0] not in accept]
