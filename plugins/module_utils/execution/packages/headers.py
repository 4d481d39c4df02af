# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes the kernel headers of a node follow its kernel. No package of Proxmox VE ties the two together."""

from __future__ import annotations

import re
from collections.abc import Mapping

from ...model.software.hypervisor import newest_version
from ...model.software.kernel import kernels_in
from .apt import Apt, InstalledPackages, PendingUpgrade

_META_PACKAGE = re.compile(r"proxmox-headers-\d+\.\d+|proxmox-default-headers")
_ANY_HEADERS = re.compile(r"(proxmox|pve)-(default-)?headers(-\d.*)?")


def kernel_of(package: str) -> str | None:
    """Return the kernel package, such as ``proxmox-kernel-7.0``, of a headers meta-package; or None."""
    return package.replace("headers", "kernel") if _META_PACKAGE.fullmatch(package) else None


def without_headers(wanted: Mapping[str, str]) -> dict[str, str]:
    """Leave out the versions of headers that the version of their kernel decides."""
    return {name: version for name, version in wanted.items() if kernel_of(name) not in wanted}


def pending_with_headers(apt: Apt, installed: InstalledPackages) -> PendingUpgrade:
    """Simulate the upgrade. A node that has DKMS and any headers also gets those of its newest kernel."""
    pending = apt.pending(installed)
    if "dkms" not in installed.versions or not any(map(_ANY_HEADERS.fullmatch, installed.versions)):
        return pending
    after = installed.after(pending.changes)
    kernel = newest_version(kernels_in(after))
    headers = f"proxmox-headers-{kernel}"
    if not kernel or headers in after or headers not in apt.offered([headers]):
        return pending
    return apt.pending(installed, added=(headers,))
