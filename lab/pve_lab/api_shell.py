# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands that are methods of the API under another name (``$cmddef`` in the ``CLI`` modules of Proxmox VE).

They are refused where the method is refused, and wait for the task that it starts.
"""

from __future__ import annotations

import json
import re
from functools import partial

from pve_lab.control import shell_command
from pve_lab.errors import Die
from pve_lab.ha.agent import end_of
from pve_lab.node_shell import ask_api, run_now
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.sim.engine import Sim

METHODS = {
    "qm start <vmid>": "POST /nodes/{node}/qemu/{vmid}/status/start",
    "qm shutdown <vmid>": "POST /nodes/{node}/qemu/{vmid}/status/shutdown",
    "qm resume <vmid>": "POST /nodes/{node}/qemu/{vmid}/status/resume",
    "qm disk resize <vmid> <disk> <size>": "PUT /nodes/{node}/qemu/{vmid}/resize --disk {disk} --size {size}",
    "qm disk move <vmid> <disk> <to>": "POST /nodes/{node}/qemu/{vmid}/move_disk --disk {disk} --storage {to}",
    "pct start <vmid>": "POST /nodes/{node}/lxc/{vmid}/status/start",
    "pct shutdown <vmid>": "POST /nodes/{node}/lxc/{vmid}/status/shutdown",
    "pvesm set <storage>": "PUT /storage/{storage}",
    "pvesr schedule-now <id>": "POST /nodes/{node}/replication/{id}/schedule_now",
    "pvesr update <id>": "PUT /cluster/replication/{id}",
    "pvesr enable <id>": "PUT /cluster/replication/{id} --disable 0",
    "pvesr disable <id>": "PUT /cluster/replication/{id} --disable 1",
    "ha-manager groupset <group>": "PUT /cluster/ha/groups/{group}",
    "ha-manager groupremove <group>": "DELETE /cluster/ha/groups/{group}",
    "ha-manager rules set <type> <rule>": "PUT /cluster/ha/rules/{rule} --type {type}",
    "ha-manager rules remove <rule>": "DELETE /cluster/ha/rules/{rule}",
    "pveum acl modify <path>": "PUT /access/acl --path {path}",
    "pveum acl delete <path>": "PUT /access/acl --path {path} --delete 1",
}


def run_method(usage: str, request: str, cluster: Cluster, node: Node, words: list[str]) -> None:
    """Fill a request with the arguments that the usage names. Options are handed on. :raises Die: it fails."""
    run_now(cluster, method_steps(usage, request, cluster, node, words))


def method_steps(usage: str, request: str, cluster: Cluster, node: Node, words: list[str]) -> Sim:
    """The activity of :func:`run_method`."""
    names = re.findall(r"<(\w+)>", usage)
    arguments, options = words[: len(names)], words[len(names) :]
    if len(arguments) < len(names) or any(word.startswith("-") for word in arguments):
        raise Die(f"400 not enough arguments\n{usage} [OPTIONS]")
    values = {"node": node.name, **dict(zip(names, arguments, strict=True))}
    method, *target = (word.format_map(values) for word in request.split())
    answer = json.loads((yield from ask_api(method, cluster, node, [*target, *options])) or "null")
    task = cluster.tasks.find(answer) if isinstance(answer, str) and answer.startswith("UPID:") else None
    if task is None:
        return
    if task.running:
        yield end_of(task)
    if not str(task.exitstatus).startswith(("OK", "WARNINGS")):
        raise Die(str(task.exitstatus))


for _usage, _request in METHODS.items():
    shell_command(_usage.partition(" <")[0])(partial(run_method, _usage, _request))
