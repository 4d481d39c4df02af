# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which kernel a node boots."""

from __future__ import annotations

import re
from collections.abc import Iterable

from .version import version_sort_key

_LISTED = re.compile(r"^\s*(\d+\.\d+\S*)\s*$", re.M)
_PINNED = re.compile(r"^\s*(?:pinned kernel|kernel pinned on next-boot).*:\s+(\d+\.\d+\S*)", re.M | re.I)
_PACKAGE = re.compile(r"(?:proxmox|pve)-kernel-(\d\S*-pve)(?:-signed)?")


def pinned_kernel(listing: str) -> str:
    """Return the pinned kernel in the output of ``proxmox-boot-tool kernel list``; empty if none.

    A pin for the next boot is listed last, and wins.
    """
    pins = _PINNED.findall(listing)
    return str(pins[-1]) if pins else ""


def listed_kernels(listing: str) -> list[str]:
    """Return the kernels in the output of ``proxmox-boot-tool kernel list``."""
    return _LISTED.findall(listing)


def kernel_to_boot(listing: str, added: Iterable[str] = ()) -> str:
    """Return the pinned kernel, or else the newest of those that are listed or will be ``added``."""
    return pinned_kernel(listing) or str(max([*listed_kernels(listing), *added], key=version_sort_key, default=""))


def kernels_in(packages: Iterable[str]) -> list[str]:
    """Return the kernels that packages of these names contain."""
    return [match[1] for name in packages if (match := _PACKAGE.fullmatch(name))]
