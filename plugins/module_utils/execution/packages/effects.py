# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What changed packages mean for a node: its next kernel, the VMs with an old QEMU, and whether it has to reboot."""

from __future__ import annotations

from dataclasses import dataclass

from ...model.software.kernel import kernel_to_boot, kernels_in, pinned_kernel
from ...model.software.old_code import QEMU_PACKAGE, boot_packages
from .apt import InstalledPackages, PackageChange
from .old_code import RunningCode, kernel_reasons


@dataclass(frozen=True, slots=True)
class RebootDecision:
    """Whether a node reboots.

    :ivar reasons: what only takes effect with a reboot, also if there is none.
    """

    reboots: bool
    reasons: list[str]


class UpdateEffects:
    """The changes to a node's packages, and their effects on what it runs.

    :ivar version: the version of Proxmox VE after the changes.
    :ivar foreseen: whether the changes are yet to be made.
    :ivar new: the versions of the packages that the changes install, by name.
    """

    def __init__(
        self,
        before: InstalledPackages,
        changes: list[PackageChange],
        version: str,
        *,
        code: RunningCode,
        foreseen: bool,
    ) -> None:
        self.before = before
        self.changes = changes
        self.version = version
        self.code = code
        self.foreseen = foreseen
        self.new = {change.name: change.new for change in changes if change.new}
        self.next_kernel = kernel_to_boot(code.boot_listing, kernels_in(self.new if foreseen else ()))
        self.is_pinned = bool(pinned_kernel(code.boot_listing))
        self.is_upgrade = bool(changes or before.unfinished or before.version != version)

    def old_vms(self) -> list[int]:
        """Return the VMs that run an older QEMU than the node has after the changes."""
        if self.foreseen and QEMU_PACKAGE in self.new:
            return list(self.code.vms)
        return list(self.code.old.vms)

    def decide_reboot(self, option: str, *, major: bool, old_ceph: bool) -> RebootDecision:
        """Return whether the node reboots, and what for.

        :param option: the option ``reboot``.
        :param old_ceph: whether Ceph's daemons run an older version than the node has after the changes.
        """
        new_release = self.before.version.split(".")[0] != self.version.split(".")[0]
        # Every program of the node is replaced then, whichever kernel it boots.
        new_debian = new_release or (major and not self.foreseen)

        reasons = []
        if new_debian:
            reasons.append("a new release of Debian")
        reasons += kernel_reasons(self.code.kernel, self.next_kernel)
        if old_ceph:
            reasons.append("Ceph")
        reasons += boot_packages(self.new)
        reasons += self.code.old.restart_for

        reboots = new_debian or option == "always" or (option == "auto" and bool(reasons))
        return RebootDecision(reboots, list(dict.fromkeys(reasons)))

    def why_nothing_to_do(self, reboot: RebootDecision) -> str:
        """Return why the node is neither upgraded nor rebooted; empty if it is."""
        if self.is_upgrade or reboot.reboots:
            return ""
        if reboot.reasons:
            return "nothing to install, and reboot is never"
        if self.is_pinned:
            return "nothing to install, and its pinned kernel is running"
        return "nothing to install, and its newest kernel is running"
