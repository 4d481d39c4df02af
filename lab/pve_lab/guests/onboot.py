# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node that has booted starts its guests with ``onboot`` (pve-manager API2/Nodes.pm, startall).

It waits for quorum, and leaves out templates and guests under HA. Whether a guest ran before does not matter.
"""

from __future__ import annotations

import re
from functools import partial
from itertools import groupby
from math import inf

from pve_lab.guests.power import start_ct, start_vm
from pve_lab.ha.agent import end_of
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.pve.pmxcfs import VmEntry
from pve_lab.pve.tasks import Task
from pve_lab.sim.engine import Sim

_CONCURRENT = (9, 1, 2)
"""The version from which the guests of one order start side by side, and a delay begins with the request."""
_VM_DELAY = 3
"""Seconds that follow the start of a VM without ``up``."""


def watch_boots(cluster: Cluster) -> None:
    """Run ``startall`` once after each boot, when the node serves its API."""
    boots = {name: node.boot_time for name, node in cluster.nodes.items()}

    def changed(node: Node) -> None:
        if node.up and node.proxy_up and boots.setdefault(node.name, node.boot_time) != node.boot_time:
            boots[node.name] = node.boot_time
            if _to_start(cluster, node) or _left_by_backups(cluster, node):
                cluster.tasks.fork_worker(node, "startall", "", "root@pam", partial(_start, cluster, node))

    cluster.on_change.append(changed)


def _to_start(cluster: Cluster, node: Node) -> list[VmEntry]:
    found = []
    for entry in cluster.fs.vmlist.values():
        config = cluster.config(entry).current if entry.node == node.name else {}
        sid = f"{'vm' if entry.type == 'qemu' else 'ct'}:{entry.vmid}"
        if config.get("onboot") == "1" and config.get("template") != "1" and not cluster.ha.manages(sid):
            found.append(entry)
    return sorted(found, key=lambda entry: (_order(cluster, entry), entry.vmid))


def _order(cluster: Cluster, entry: VmEntry) -> float:
    order = re.search(r"(?:^|order=)(\d+)", cluster.config(entry).current.get("startup", ""))
    return int(order[1]) if order else inf


def _left_by_backups(cluster: Cluster, node: Node) -> list[VmEntry]:
    here = (entry for entry in cluster.fs.vmlist.values() if entry.node == node.name)
    return [entry for entry in here if cluster.config(entry).current.get("lock") == "backup"]


def _start(cluster: Cluster, node: Node, task: Task) -> Sim:
    if not cluster.quorate(node):
        task.log("waiting for quorum ...")
        while not cluster.quorate(node):
            yield cluster.engine.sleep(1.0)
        task.log("got quorum")
    for entry in _left_by_backups(cluster, node):
        cluster.set_lock(entry, None)
        task.log(f"removed left over backup lock from '{entry.vmid}'!")
    groups = [list(group) for _key, group in groupby(_to_start(cluster, node), partial(_order, cluster))]
    for group in groups:
        yield from _start_group(cluster, node, group, task)


def _start_group(cluster: Cluster, node: Node, group: list[VmEntry], task: Task) -> Sim:
    """Start the guests of one order, and wait for their tasks."""
    most = int(cluster.options().get("max_workers") or min(8, max(1, node.cpu.cpus - 1)))
    workers: list[tuple[str, Task]] = []
    for entry in group:
        now = cluster.guest(entry.vmid)
        if entry.vmid in node.running or now is None or now.node != node.name:
            continue
        word, kind = ("VM", "qmstart") if entry.type == "qemu" else ("CT", "vzstart")
        line = f"Starting {word} {entry.vmid}"
        task.log(line)
        up = re.search(r"\bup=(\d+)", cluster.config(entry).current.get("startup", ""))
        start = partial(start_vm if entry.type == "qemu" else start_ct, cluster, node, entry.vmid)
        worker = cluster.tasks.fork_worker(node, kind, str(entry.vmid), "root@pam", start)
        workers.append((line, worker))
        if node.release < _CONCURRENT:
            yield from _wait(workers, task, leave=0)
            if worker.exitstatus != "OK":
                continue
        if up and int(up[1]):
            task.log(f"Waiting for {up[1]} seconds (startup delay)")
            yield cluster.engine.sleep(int(up[1]))
        elif not up and entry.type == "qemu":
            yield cluster.engine.sleep(_VM_DELAY)
        yield from _wait(workers, task, leave=most - 1)
    yield from _wait(workers, task, leave=0)


def _wait(workers: list[tuple[str, Task]], task: Task, *, leave: int) -> Sim:
    while len(workers) > leave:
        line, worker = workers.pop(0)
        yield end_of(worker)
        if worker.exitstatus != "OK":
            task.log(f"{line} failed: {worker.exitstatus}")
