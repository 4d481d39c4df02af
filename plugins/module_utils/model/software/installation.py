# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an upgrade is going to install, as a part of its plan. Nodes that get the same share a row."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class VersionChange:
    """The old and the new version of a package or component on some nodes.

    ``old`` is empty if the package is newly installed, and ``new`` is empty if it is removed.
    """

    name: str
    old: str
    new: str
    nodes: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class HeldBack:
    """A package that does not get its newest version.

    :ivar why: the reason, worded to follow "held back".
    """

    name: str
    newest: str
    why: str
    nodes: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Software:
    """The versions before and after an upgrade.

    :ivar origin: what decides on the versions, for people.
    :ivar nodes: the nodes on which packages are installed.
    :ivar unknown: those of ``nodes`` whose new versions are not known.
    :ivar parts: the versions of the components (Proxmox VE, the kernel, QEMU and so on), also if they stay as they are.
    :ivar packages: all packages that change.
    :ivar cached: whether the package lists were used without a refresh, as in check mode.
    """

    origin: str
    nodes: tuple[str, ...]
    unknown: tuple[str, ...]
    parts: tuple[VersionChange, ...]
    packages: tuple[VersionChange, ...]
    held_back: tuple[HeldBack, ...]
    cached: bool
