# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that need the shell of one node. Each does nothing unless it is that node's turn."""

from __future__ import annotations

from typing import Any

from ...api.errors import ApiError, Invalid, NodeUnreachable, TaskFailed, TimedOut
from ...common.quantity import format_duration
from ...model.software.hypervisor import KERNEL
from ...planning.upgrade.next_step import next_step
from ...planning.upgrade.progress import NodeStep
from ...work.engine import wait
from ...work.steps import ClusterSteps
from ..node.restart import require_no_guest_processes, require_no_guests, restart_node
from ..packages.apt import Apt
from ..packages.checklist import checklist_before_restart, is_step_to_nine
from ..packages.run import PackageRequest
from ..packages.run import run as run_packages
from ..power.booting import await_ready
from . import staying
from .baseline import require_healthy_as_before
from .effect import note_outstanding
from .meanwhile import guests_running_if_long
from .node_health import remember_health, require_health_restored, require_modules
from .readiness import RESTART_CHECKS, probe_node, require_dispensable, wait_for_tasks
from .run import UpgradeRun
from .versions import note_installed

HOOK_LEASE_S = 1800
"""Seconds for which the lease is taken before the user's own tasks, during which it cannot be renewed."""
PACKAGES_LEASE_S = 900
"""Seconds for which the lease is taken before a package command, such as a download, which cannot renew it."""
SSH_POLL_S = 5.0
_HOOK_STEPS = {
    "before": NodeStep.PREPARE,
    "install": NodeStep.INSTALL,
    "restart": NodeStep.RESTART,
    "after": NodeStep.VERIFY,
}


def allow_hook(run: UpgradeRun, name: str, hook: str) -> bool:
    """Return whether the user's tasks of this kind are to run for the node now."""
    node = run.progress.nodes[name]
    if node.step is not _HOOK_STEPS[hook] or (hook == "restart" and not _restart_is_due(run, name)):
        return False
    if hook == "install" and not node.installs:
        return False
    try:
        run.host.prove(run.session, name)
    except (Invalid, ApiError):
        # A half-installed node cannot show its certificates. It has done so before this step was recorded.
        if hook != "install" or run.host.read("uname", "-n").strip().partition(".")[0] != name:
            raise
    if hook == "before":
        remember_health(run, name)
    run.save(lease_s=HOOK_LEASE_S)
    return True


def start_installation(run: UpgradeRun, name: str) -> None:
    """Start the node's installation without waiting, so that those of a round overlap."""
    node = run.progress.nodes[name]
    if node.step is NodeStep.PREPARE:
        run.host.prove(run.session, name)
        remember_health(run, name)
        node.modified, node.restarted_at = True, 0
        run.advance([name], NodeStep.INSTALL, "upgrade")
    if node.step is NodeStep.INSTALL and node.installs and "install" not in run.request.hooks:
        run.say(name, "installs its updates")
        _run_node_packages(run, name, "started")


def switch_sources(run: UpgradeRun, name: str) -> None:
    """Prepare a node for Proxmox VE 9, between two runs of the user's own installation."""
    if run.progress.nodes[name].step is NodeStep.INSTALL:
        _run_node_packages(run, name, "switched")
        run.save(lease_s=HOOK_LEASE_S)


def finish_installation(run: UpgradeRun, name: str) -> None:
    """Wait for the node's installation, and decide whether the node has to restart."""
    node = run.progress.nodes[name]
    if node.step is not NodeStep.INSTALL:
        return
    built_in = node.installs and "install" not in run.request.hooks
    result = _run_node_packages(run, name, "installed" if built_in else "inspected")
    if not built_in and is_step_to_nine(node.before, result["version"]):
        for note in checklist_before_restart(Apt(run.host, name, run.session.clock), run.request.accept_checks):
            run.warn(name, note)
    note_installed(run, name, result["versions"])
    restarts = result["reboot"]
    if restarts and not node.empties and probe_node(run.task, name).runs_guests:
        # Nobody has agreed to move its guests. It works as it is, and the next upgrade plans with the restart.
        run.warn(name, "It needs a reboot that the plan has not foreseen. Run the upgrade again when it has ended.")
        restarts = False
    node.outstanding = ""
    if restarts:
        node.kernel = result["next_kernel"] or ""
    else:
        node.kernel = ""
        note_outstanding(run, name, result)
    run.advance([name], NodeStep.RESTART if restarts else NodeStep.VERIFY, "upgrade")


def _run_node_packages(run: UpgradeRun, name: str, state: str) -> dict[str, Any]:
    """Run ``node_packages`` on the node with this state, note its result for the report, and return it."""
    progress = run.progress
    request = PackageRequest(
        node=name,
        state=state,
        run_id=progress.id,
        goal=progress.choices.goal,
        versions=progress.versions_for(name),
        major=progress.is_major(name),
        accept_checks=run.request.accept_checks,
        reboot=progress.nodes[name].reboot.value,
    )
    run.save(lease_s=PACKAGES_LEASE_S)
    result = run_packages(run.session, run.host, request, report=run.task.report)
    run.note(name, **{key: result[key] for key in ("packages", "kept_files", "notes", "log") if result.get(key)})
    return result


def start_restart(run: UpgradeRun, name: str) -> None:
    """Request the node's restart if it is due, without waiting, so that those of a round overlap."""
    node = run.progress.nodes[name]
    if "restart" in run.request.hooks or node.step is not NodeStep.RESTART or not _restart_is_due(run, name):
        return
    run.require_lease()
    if node.staying and (staying.reboot_with_guests(run, name) or _has_restarted(run, name)):
        return
    restart_node(run.session, name, run.host)


def _restart_is_due(run: UpgradeRun, name: str) -> bool:
    """Return whether the node has yet to restart, and raise if that is not safe now.

    This is checked again at the last moment, because another node may have failed since the round was checked.
    """
    node = run.progress.nodes[name]
    if _has_restarted(run, name):
        return False
    _wait_until_free(run, name)
    cluster = ClusterSteps(run.session)
    if cluster.run(await_ready(cluster, run.stayers(name)), f"the guests of {name} to be ready to shut down"):
        _wait_until_free(run, name)
    require_modules(run, name)
    require_no_guests(run.session, name, but=node.staying)
    if node.staying and "restart" in run.request.hooks:
        staying.shut_down(run, name)
        if _has_restarted(run, name):
            # An interrupted run had asked for it, and the node was still on its way down.
            return False
        require_no_guests(run.session, name)
    require_no_guest_processes(run.session, name, run.host, but=() if "restart" in run.request.hooks else node.staying)
    run.say(name, f"reboots into kernel {node.kernel}" if node.kernel else "reboots")
    return True


def _wait_until_free(run: UpgradeRun, name: str) -> None:
    """Wait until neither the cluster nor a task needs the node."""
    # Either of the two may take long enough for the other to be out of date.
    with guests_running_if_long(run):
        require_dispensable(run.task, run.progress.open, RESTART_CHECKS)
        while wait_for_tasks(run.task, [name]):
            require_dispensable(run.task, run.progress.open, RESTART_CHECKS)


def _has_restarted(run: UpgradeRun, name: str) -> bool:
    node = run.progress.nodes[name]
    seen = probe_node(run.task, name, but=node.staying)
    return seen.booted_at is not None and next_step(node, seen) is NodeStep.VERIFY


def wait_until_back(run: UpgradeRun, name: str) -> None:
    """Wait until the node runs the new software and answers by API and SSH."""
    progress, clock, timeout = run.progress, run.session.clock, run.request.back_timeout
    node = progress.nodes[name]
    if node.step not in (NodeStep.RESTART, NodeStep.VERIFY):
        return
    back = require_healthy_as_before(
        run,
        name,
        ["quorum"],
        booted_after=node.restarted_at or None,
        version=progress.choices.goal or ("9.0" if progress.is_major(name) else None),
        without=progress.open,
        timeout=timeout,
        timeout_option="back_timeout",
    )
    why = ""

    def answers() -> bool:
        """Return whether the node answers by SSH, and remember why not."""
        nonlocal why
        try:
            return bool(run.host.prove(run.session, name))
        except NodeUnreachable as error:
            why = error.message
            return False

    if not wait(answers, clock, clock.monotonic() + timeout, SSH_POLL_S, f"SSH on {name}"):
        raise TimedOut(f"After {format_duration(timeout)}, {why} To wait longer, raise back_timeout.")
    # The operator may have pinned the old kernel since, because the new one does not boot.
    if (
        node.kernel not in ("", back["kernel"])
        and _run_node_packages(run, name, "inspected")["next_kernel"] != back["kernel"]
    ):
        raise TaskFailed(
            f"{name} has booted kernel {back['kernel']}, not {node.kernel}. Check its boot loader and reboot it, or"
            f" pin the running kernel (proxmox-boot-tool kernel pin {back['kernel']})."
        )
    require_health_restored(run, name)
    if not node.restarted_at:
        require_modules(run, name)
    newest = node.versions.get(KERNEL, back["kernel"])
    if node.restarted_at and newest != back["kernel"] and progress.nodes_at(NodeStep.WAITING):
        run.warn(
            name, f"It has not tried kernel {newest}. The nodes that are left boot that one, unless you pin theirs."
        )
    node.kernel, node.after = "", back["version"]
    run.advance([name], NodeStep.VERIFY, "reboot" if node.restarted_at else "checks")
