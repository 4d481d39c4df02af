# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares what a node has before and after its upgrade: links, disks, keys, storages, services, DKMS modules."""

from __future__ import annotations

from ...api import read
from ...api.errors import Blocked, MobilityError, TaskFailed
from ...common.quantity import format_short_clauses, format_short_list, singular_or_plural
from ...model.software.kernel import kernel_to_boot
from ...work.engine import wait
from ..node.health import LostPart, find_lost_parts, unreadable_checks
from ..node.keys import LIST_KEYS, keys_baseline, lost_keys, unloaded_keys
from ..node.own_parts import ALL_COMMANDS, HealthReading
from ..node.provided import lost_provided, read_provided
from ..packages import dkms
from .run import UpgradeRun

RECOVER_S = 180.0
"""Seconds that links and paths may take to come up after the API of their node has."""
POLL_S = 10.0
_SSH_FAILED = 255


def remember_health(run: UpgradeRun, name: str) -> None:
    """Note what works on the node, and its DKMS modules, before anything is done to it.

    The task has to be delegated to that node. The caller saves the record.
    """
    node, accept = run.progress.nodes[name], run.request.accept_checks
    if node.health is not None or node.modified:
        return
    kernel, status, keys, *outputs = run.host.run(("uname", "-r"), dkms.STATUS, LIST_KEYS, *ALL_COMMANDS)
    # A node of its own runs no corosync.
    alone = len(run.task.resources().nodes) == 1
    for check, why in unreadable_checks(outputs[:-1]).items():
        if check not in accept and not (check == "links" and alone):
            run.warn(name, f"Its {check} will not be compared after the upgrade, because they are unknown: {why}.")
    if dkms.CHECK not in accept:
        # The update of a module removes its build for the running kernel.
        node.modules = tuple(dkms.modules_for(kernel.text.strip(), status, name))
    provided = run.session.retry(lambda: read_provided(run.session, name))
    node.health = {**HealthReading(outputs).baseline(), **keys_baseline(keys), **provided}


def require_modules(run: UpgradeRun, name: str) -> None:
    """Check that the kernel that would boot has all DKMS modules of the running one.

    :raises Blocked: the kernel that would boot lacks such a module.
    """
    accept = run.request.accept_checks
    if dkms.CHECK in accept:
        return
    running, listing, status = run.host.run(("uname", "-r"), ("proxmox-boot-tool", "kernel", "list"), dkms.STATUS)
    needed = {*run.progress.nodes[name].modules, *dkms.modules_for(running.text.strip(), status, name)}
    # The operator may have pinned another kernel since the installation.
    kernel = kernel_to_boot(listing.text) or running.text.strip()
    built = dkms.modules_for(kernel, status, name)
    missing = sorted(module for module in needed if module not in built and f"{dkms.CHECK}:{module}" not in accept)
    if missing:
        raise Blocked(
            f"{name} must not reboot, because kernel {kernel} lacks the DKMS"
            f" {singular_or_plural(missing, 'module', 'modules')} {format_short_list(missing)}. Build"
            f" {singular_or_plural(missing, 'it', 'them')} (apt-get install proxmox-headers-{kernel} && dkms"
            f" autoinstall -k {kernel}), or pin a kernel that has"
            f" {singular_or_plural(missing, 'it', 'them')}, or accept that with"
            f" accept_checks={','.join(f'{dkms.CHECK}:{module}' for module in missing)}."
        )


def require_health_restored(run: UpgradeRun, name: str) -> None:
    """Wait until all parts that worked on the node work again.

    The task may be delegated to any node.

    :raises TaskFailed: the node has come back worse, and stays so.
    """
    before, clock = run.progress.nodes[name].health, run.session.clock
    if before is None:
        run.warn(name, "Its links, ports, paths and pools were not compared: an earlier release began its upgrade.")
        return
    lost: list[LostPart] = []
    unused: list[LostPart] = []

    def has_lost_nothing() -> bool:
        """Read the node again, note what it has lost, and return whether that is nothing."""
        nonlocal lost, unused
        keys, *outputs = run.host.run_on(run.session, name, LIST_KEYS, *ALL_COMMANDS)
        if all(output.rc == _SSH_FAILED for output in outputs):
            raise MobilityError(
                f"It is unknown whether all links, disk paths and pools of {name} work as before: {outputs[0].reason}."
            )
        now = HealthReading(outputs)
        lost = find_lost_parts(now.expected(before), now.working(), _peers(run), run.request.accept_checks)
        storages = run.session.retry(lambda: read.storages(run.session)) if lost or unloaded_keys(keys) else []
        unused = [part for part in lost if now.not_attached(part.part, storages, name)]
        lost = [part for part in lost if part not in unused]
        lost += lost_keys(before, keys, storages, name, run.request.accept_checks)
        lost += lost_provided(run.session, run.host, name, before, run.request.accept_checks)
        return not lost

    until = clock.monotonic() + min(RECOVER_S, run.request.back_timeout)
    if not wait(has_lost_nothing, clock, until, POLL_S, lambda: f"{name}: {lost[0].message}"):
        raise TaskFailed(
            f"{name} is worse than before its upgrade: {format_short_clauses([part.message for part in lost], 5)}. Fix"
            f" that (see {', '.join(dict.fromkeys(part.see for part in lost))}), or accept it with"
            f" accept_checks={','.join(part.part for part in lost)}."
        )
    if unused:
        missing = format_short_clauses([part.message for part in unused], 5)
        run.warn(name, f"Since its upgrade, {missing}. That is expected of storage that is disabled or not in use.")


def _peers(run: UpgradeRun) -> dict[str, str]:
    """Return the names of the online nodes by their ID in corosync.

    A node that is offline has no links, whatever its peers have.
    """
    rows = (row for row in run.session.get("/cluster/status") or () if row.get("type") == "node")
    return {str(row["nodeid"]): str(row["name"]) for row in rows if row.get("online")}
