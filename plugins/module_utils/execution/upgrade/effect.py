# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the VMs and services that still run old code after an update."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from ...api.errors import ApiError, MobilityError
from ...common.ignoring import ignoring, log_ignored
from ...common.propstring import natural_sort_key
from ...common.quantity import format_short_list, singular_or_plural
from ...model.cluster.node_facts import package_fields
from ...model.cluster.running import parse_running_vm
from ...model.records.record import printable_line
from ...model.software.old_code import QEMU_PACKAGE, is_disruptive, is_older_qemu
from ..node.host import usable_host
from ..packages import old_code
from .run import UpgradeRun, UpgradeTask

MOST_SERVICES = 20


def old_vms(task: UpgradeTask, nodes: Collection[str]) -> dict[str, list[int]]:
    """Return the VMs that run an older QEMU than their node has. Nodes that cannot be asked are left out."""
    shell = usable_host(task.host, task.session) if nodes else None
    found = {}
    for name in sorted(nodes, key=natural_sort_key):
        with ignoring(MobilityError):
            outputs = shell.run_on(task.session, name, *old_code.LIST_OLD_VMS) if shell else []
            if outputs and all(output.rc in (0, 1) for output in outputs):
                found[name] = list(old_code.old_vms(outputs))
        if name not in found:
            with ignoring(ApiError):
                found[name] = _old_vms_from_api(task, name)
    return found


def _old_vms_from_api(task: UpgradeTask, node: str) -> list[int]:
    """Return the node's VMs for which the API reports an older QEMU than is installed."""
    installed = package_fields(task.session.get(f"/nodes/{node}/apt/versions") or ())["packages"].get(QEMU_PACKAGE)
    processes = (parse_running_vm(node, row) for row in task.session.get(f"/nodes/{node}/qemu", {"full": 1}) or ())
    return sorted(vm.vmid for vm in processes if vm is not None and is_older_qemu(vm.qemu, installed))


def old_services(names: Sequence[str]) -> str:
    """Return a phrase that lists a node's services with old code, and how to restart them.

    It follows the name of the node. The advice restarts no service that guests or the cluster depend on.
    """
    harmless = [name for name in names if not is_disruptive(name)]
    disruptive = [name for name in names if is_disruptive(name)]
    parts = []
    if harmless:
        command = shlex.join(["systemctl", "restart", *harmless[:MOST_SERVICES]])
        noun = singular_or_plural(harmless, "service", "services")
        parts.append(f"in the {noun} {format_short_list(harmless, MOST_SERVICES)} ({command})")
    if disruptive:
        parts.append(f"in {format_short_list(disruptive, 8)}, for which the node has to reboot (restart_only=true)")
    return f"runs old code {', and '.join(parts)}"


def note_outstanding(run: UpgradeRun, name: str, result: Mapping[str, Any]) -> None:
    """Note which parts of its update are not in effect on a node that does not restart.

    :param result: the node's result of ``node_packages``.
    """
    node = run.progress.nodes[name]
    node.outstanding = ""
    if result["restart_for"]:
        node.outstanding = printable_line(f"needs a reboot for {format_short_list(result['restart_for'])}")
    elif result["old_services"]:
        node.outstanding = old_services([printable_line(name) for name in result["old_services"]])
    elif result["old_services"] is None and result["packages"]:
        run.warn(name, "It has not rebooted. Without needrestart, it is unknown which services run old code.")


def describe_old_code(run: UpgradeRun) -> list[str]:
    """Return a sentence for each thing that still runs old code. It is read from the nodes, whatever was planned."""
    found = [f"{name} {node.outstanding}." for name, node in run.progress.nodes.items() if node.outstanding]
    try:
        seen = run.task.resources()
    except MobilityError as error:
        log_ignored(error)
        return [*found, "It is unknown which VMs run an older QEMU, because the guests could not be listed."]
    online = {node.name for node in seen.nodes if node.online}
    hosts = online & {guest.node for guest in seen.guests if guest.type == "qemu" and guest.running}
    by_node = old_vms(run.task, hosts)
    for name, vmids in by_node.items():
        labels = []
        for vmid in vmids:
            guest = seen.guest(vmid)
            labels.append(guest.label if guest else str(vmid))
        if labels:
            verb = singular_or_plural(labels, "runs", "run")
            found.append(f"{', '.join(labels)} {verb} an older QEMU than {name} has.")
    if silent := sorted(hosts - by_node.keys(), key=natural_sort_key):
        found.append(f"It is unknown which VMs on {format_short_list(silent)} run an older QEMU.")
    return found
