# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Updates that are installed, but not in effect. Only the audit of the whole cluster reports them."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.grouped import group_by_key
from ..common.quantity import format_short_list, singular_or_plural
from ..model.cluster.node_facts import NodeFacts
from ..model.software.kernel import kernels_in
from ..model.software.old_code import QEMU_PACKAGE, is_older_qemu
from ..model.software.version import is_older_version
from .finding import Finding, Kind, Severity
from .scope import Scope

OLD_QEMU = Kind(
    "old-qemu", Severity.WARN, "run pve.mobility.rolling_upgrade, which migrates VMs, or stop and start them"
)
RESTART = Kind("restart-pending", Severity.WARN, "run pve.mobility.rolling_upgrade, which reboots the node")


def check_updates_in_effect(scope: Scope) -> Iterator[Finding]:
    """Report VMs that run an old QEMU, and nodes that need a restart for installed updates.

    Judge by the shell of a node if that was asked, otherwise by the versions that the API reports.
    """
    if scope.only_nodes is not None or scope.only_guests is not None:
        return
    processes = group_by_key((process.node, process) for process in scope.state.running)
    for facts in scope.facts():
        from_shell = scope.old_code.get(facts.name)
        installed = facts.packages.get(QEMU_PACKAGE)
        vmids = {vm.vmid for vm in processes.get(facts.name, ()) if is_older_qemu(vm.qemu, installed)}
        if from_shell:
            vmids.update(from_shell.vms)
        if labels := [guest.label for guest in map(scope.state.guest, sorted(vmids)) if guest is not None]:
            text = (
                f"{format_short_list(labels, 10)} {singular_or_plural(labels, 'runs', 'run')} an older QEMU than"
                f" {facts.name} has ({installed})"
            )
            yield OLD_QEMU.found(text, node=facts.name, guests=sorted(vmids), installed=installed)
        reasons = list(from_shell.restart_for) if from_shell else _newer_kernels(facts)
        if reasons:
            doubt = "" if from_shell else f", unless {facts.kernel} is pinned"
            text = f"{facts.name} needs a reboot for {format_short_list(reasons)}{doubt}"
            yield RESTART.found(text, node=facts.name, reasons=reasons)


def _newer_kernels(facts: NodeFacts) -> list[str]:
    """Return the installed kernels that are newer than the running one, as ``kernel VERSION``."""
    return [
        f"kernel {name}" for name in kernels_in(facts.packages) if facts.kernel and is_older_version(facts.kernel, name)
    ]
