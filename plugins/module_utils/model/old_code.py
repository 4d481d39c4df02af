# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What still runs on a node although a newer version is installed, and what it takes to renew it."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from .version import older

QEMU_PACKAGE = "pve-qemu-kvm"
BOOT_PACKAGES = frozenset({"amd64-microcode", "dbus", "intel-microcode", "libc6", "pve-firmware"})
"""Their updates take full effect only when the node boots."""
_BOOT_SERVICES = frozenset({"dbus", "dbus-broker", "lxcfs", "watchdog-mux"})
"""A restart of these breaks sessions or containers, or has HA reset the node."""


@dataclass(frozen=True, slots=True)
class OldCode:
    """:ivar restart_for: what only a restart of the node puts into effect. :ivar vms: whose QEMU was replaced.

    :ivar services: that use replaced files, and can be restarted one by one. None without needrestart.
    """

    restart_for: tuple[str, ...] = ()
    vms: tuple[int, ...] = ()
    services: tuple[str, ...] | None = None


def read_needrestart(text: str) -> OldCode:
    """Read the output of ``needrestart -b``.

    Another version of the kernel is left out, because needrestart does not know whether the running one is pinned.
    """
    if not re.search(r"^NEEDRESTART-VER: ", text, re.M):
        return OldCode()
    states = {"NEEDRESTART-KSTA: 2": "a new build of the running kernel", "NEEDRESTART-UCSTA: 2": "new microcode"}
    reasons = [reason for line, reason in states.items() if line in text.splitlines()]
    units = re.findall(r"^NEEDRESTART-SVC: (\S+)$", text, re.M)
    names = [unit.removesuffix(".service") for unit in units]
    reasons += [f"the service {name}" for name in names if name in _BOOT_SERVICES]
    return OldCode(tuple(reasons), services=tuple(name for name in names if name not in _BOOT_SERVICES))


def is_older_qemu(running: str | None, package: str | None) -> bool:
    """Compare ``10.1.2`` of a VM with ``10.1.2-4`` of its node. A VM does not report the revision of its package."""
    return bool(running and package and older(running, package.partition("-")[0]))


def boot_packages(names: Iterable[str]) -> list[str]:
    return sorted(BOOT_PACKAGES.intersection(names))
