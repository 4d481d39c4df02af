# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An orderly shutdown of a node: plain guests first, then HA as its policy says, the API last (timelines 12d, 12e)."""

from __future__ import annotations

import re
from functools import partial
from math import inf
from typing import TYPE_CHECKING

from pve_lab.guests.power import shutdown_ct, shutdown_vm
from pve_lab.ha.agent import end_of
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.daemons import proxy_stop
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.node import Node, Running
    from pve_lab.pve.tasks import Task

GUEST_TIMEOUT = 180.0
LRM_TOLD, API_ENDS, LEAVES, OFF = 5.0, 4.0, 5.0, 2.5
"""Seconds before each step: the resource manager is told, the API is gone, the node leaves the cluster, it is off."""


def shut_down(cluster: Cluster, node: Node, kind: str) -> None:
    """Begin to shut ``node`` down; ``reboot`` brings it back, ``poweroff`` does not."""
    node.shutting_down = True
    booted = node.boot_time

    def is_over() -> bool:
        """Whether the node has lost its power meanwhile."""
        return not node.powered or node.boot_time != booted

    def run() -> Sim:
        stop_all = cluster.tasks.fork_worker(
            node, "stopall", "", "root@pam", lambda task: _stop_all(cluster, node, task)
        )
        yield end_of(stop_all)
        yield cluster.engine.sleep(LRM_TOLD)
        if is_over():
            return
        lrm = cluster.ha.lrms.get(node.name)
        if lrm is not None:
            lrm.request_shutdown(kind)
            yield lrm.ended
        for seconds, step in ((API_ENDS, proxy_stop), (LEAVES, Cluster.leave), (OFF, Cluster.power_off)):
            yield cluster.engine.sleep(seconds)
            if is_over():
                return
            step(cluster, node)
        if kind == "reboot":
            cluster.power_on(node)

    cluster.engine.spawn(run())


def _stop_all(cluster: Cluster, node: Node, task: Task) -> Sim:
    """Shut every guest down that is not under HA, the highest startup order first (API2/Nodes.pm, stopall)."""
    groups: dict[float, list[tuple[Running, float]]] = {}
    for process in node.running.values():
        entry = cluster.guest(process.vmid)
        if cluster.ha.manages(f"{'vm' if process.type == 'qemu' else 'ct'}:{process.vmid}"):
            continue
        startup = cluster.config(entry).current.get("startup", "") if entry else ""
        order = re.search(r"(?:^|order=)(\d+)", startup)
        down = re.search(r"\bdown=(\d+)", startup)
        groups.setdefault(int(order[1]) if order else inf, []).append(
            (process, int(down[1]) if down else GUEST_TIMEOUT)
        )
    for key in sorted(groups, reverse=True):
        yield from _stop_group(cluster, node, groups[key], task)


def _stop_group(cluster: Cluster, node: Node, group: list[tuple[Running, float]], task: Task) -> Sim:
    """Shut the guests of one order down, all at a time and each with its timeout."""
    tasks = []
    for process, timeout in group:
        qemu = process.type == "qemu"
        task.log(f"Stopping {'VM' if qemu else 'CT'} {process.vmid} (timeout = {timeout:.0f} seconds)")
        shutdown = shutdown_vm if qemu else shutdown_ct
        worker = partial(shutdown, cluster, node, process.vmid, timeout=timeout, force=True)
        kind = "qmshutdown" if qemu else "vzshutdown"
        tasks.append(cluster.tasks.fork_worker(node, kind, str(process.vmid), "root@pam", worker))
    for other in tasks:
        yield end_of(other)
