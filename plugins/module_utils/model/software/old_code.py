# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What still runs on a node although a newer version is installed, and what it takes to renew it."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from .version import is_older_version

QEMU_PACKAGE = "pve-qemu-kvm"
BOOT_PACKAGES = frozenset({"amd64-microcode", "dbus", "intel-microcode", "libc6", "pve-firmware"})
"""The packages whose updates take full effect only when the node boots."""
_BOOT_SERVICES = frozenset({"dbus", "dbus-broker", "lxcfs", "watchdog-mux"})
"""The services whose restart breaks sessions or containers, or has HA reset the node."""

_DISRUPTIVE = re.compile(
    r"pve-(container|guests|cluster|ha-|firewall|sdn).*|proxmox-firewall|lxc.*|qemu.*|qmeventd|corosync.*|ceph.*"
    r"|networking|ifup.*|systemd-(networkd|manager)|(openvswitch|ovs).*|frr|keepalived|(wg-quick|openvpn|tailscale).*"
    r"|(open-)?iscsid?|multipath.*|nfs.*|rpc.*|glusterd|drbd.*|linstor.*|zfs-(import|mount|volume).*|docker|containerd"
    r"|pvedaemon|pvescheduler|pvenetcommit"
)
"""The services whose restart can stop guests or tasks, or cut the node off from cluster, network or storage."""


@dataclass(frozen=True, slots=True)
class OldCode:
    """The code that still runs on a node although a newer version is installed.

    :ivar restart_for: the updates that only a restart of the node puts into effect.
    :ivar vms: the VMIDs of the VMs that still run a QEMU which an update has replaced.
    :ivar services: the services that use replaced files, and can be restarted one by one; None without needrestart.
    """

    restart_for: tuple[str, ...] = ()
    vms: tuple[int, ...] = ()
    services: tuple[str, ...] | None = None


def parse_needrestart(text: str, *, microcode_is_new: bool = False) -> OldCode:
    """Parse the output of ``needrestart -b`` into reasons to reboot and services to restart.

    Another version of the kernel is left out, because needrestart does not know whether the running one is pinned.

    :param microcode_is_new: whether the microcode was installed after the boot. Older microcode that was not loaded
        then would not be loaded by another restart either, and needrestart goes on reporting it.
    """
    if not re.search(r"^NEEDRESTART-VER: ", text, re.M):
        return OldCode()
    lines = text.splitlines()
    reasons = []
    if "NEEDRESTART-KSTA: 2" in lines:
        reasons.append("a new build of the running kernel")
    if "NEEDRESTART-UCSTA: 2" in lines and microcode_is_new:
        reasons.append("new microcode")
    units = re.findall(r"^NEEDRESTART-SVC: (\S+)$", text, re.M)
    names = [unit.removesuffix(".service") for unit in units]
    reasons += [f"the service {name}" for name in names if name in _BOOT_SERVICES]
    return OldCode(tuple(reasons), services=tuple(name for name in names if name not in _BOOT_SERVICES))


def is_disruptive(service: str) -> bool:
    """Return whether a service should only be restarted while its node is out of service."""
    return _DISRUPTIVE.fullmatch(service) is not None


def is_older_qemu(running: str | None, package: str | None) -> bool:
    """Return whether a VM runs an older QEMU (``10.1.2``) than its node has installed (``10.1.2-4``).

    A VM does not report the revision of its package.
    """
    return bool(running and package and is_older_version(running, package.partition("-")[0]))


def boot_packages(names: Iterable[str]) -> list[str]:
    """Return those of the packages whose updates take full effect only after a reboot."""
    return sorted(BOOT_PACKAGES.intersection(names))
