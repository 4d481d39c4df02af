# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Kernel modules that DKMS builds on the node. A build that is skipped, for lack of headers, fails no installation."""

from __future__ import annotations

import re
from collections.abc import Collection

from ...api.errors import MobilityError
from ..node.host import NOT_FOUND, Output

CHECK = "dkms"
STATUS = ("dkms", "status")

_INSTALLED = re.compile(r"^([\w.+-]+)(?:/|, )[^,\s]+, ([^,\s]+), [^:\s]+: installed", re.M)
"""Matches an installed module; one that is only ``built`` cannot be loaded. Before DKMS 3, a comma follows the name."""


def modules_for(kernel: str, status: Output, node: str) -> list[str]:
    """Return the DKMS modules that are installed for a kernel, by the output of :data:`STATUS`.

    :raises MobilityError: ``dkms status`` has failed.
    """
    if status.rc == NOT_FOUND:
        return []
    if status.rc:
        raise MobilityError(
            f"The DKMS modules of {node} are unknown: {status.reason}. See dkms status there, or accept that with"
            " accept_checks=dkms."
        )
    return sorted({name for name, built_for in _INSTALLED.findall(status.text) if built_for == kernel})


def has_headers(kernel: str, packages: Collection[str]) -> bool:
    return any(f"{maker}-headers-{kernel}" in packages for maker in ("proxmox", "pve", "linux"))
