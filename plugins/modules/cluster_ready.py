#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The cluster can do without a node, or a node is back."""

from __future__ import annotations

DOCUMENTATION = r"""
module: cluster_ready
short_description: Check that the cluster can spare a node, or that a node is back in service
version_added: 1.0.0
description:
  - Checks whether a node can be taken out of service. The cluster must keep its quorum without one more node, all nodes
    must be online and in service, replication must work and be on time, no backup may be running, and Ceph must be
    healthy if the nodes run it.
  - A node is not in service while its drain or its return is running, was interrupted, or has failed to empty it. After
    a drain with maintenance mode, that holds until its return. Any other drain without a return is a warning.
  - The check V(tasks) finds the other tasks that a reboot of the nodes of O(without), or else of any node, would
    damage. That includes migrations and uploads to them. Consoles, and the start or shutdown of a guest, do not count.
  - A replica that lacks a disk is a problem too, although its job works. That is seen with SSH to its node, or with
    a token that may list volumes, as the feature V(everyday) may.
  - Ceph must also allow the OSDs, monitors and metadata servers of O(without), or of each single node, to stop. With
    O(node), its daemons must run the installed version. See R(Ceph, ansible_collections.pve.mobility.docsite.ceph).
  - The quorum is counted in votes, with those of a connected QDevice. If V(quorum) is accepted, the check V(fencing)
    still refuses to take down the nodes of O(without) if HA would then reset the other nodes.
  - With O(node), checks whether a node is back after an upgrade and reboot. It must be a member of the cluster again,
    with running services, active storages, the new version and kernel, and working replication.
  - After an upgrade from Proxmox VE 8, the HA manager turns HA groups into rules when all nodes run 9.0 or newer. With
    O(node), the check V(groups) makes sure that this is done.
  - With O(timeout), the checks are repeated until they all pass.
notes:
  - "Privileges: C(Sys.Audit) on C(/) and on the nodes, C(Datastore.Audit) on the storages, C(VM.Audit) on replicated
    guests."
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes.info
  - pve.mobility.attributes
options:
  node:
    description: The node that must be back. Without it, only the cluster is checked.
    type: str
  version:
    description: Minimum version of pve-manager on O(node), such as V(9.2.11).
    type: str
  kernel:
    description: Kernel that O(node) must run, such as V(7.0.2-1-pve).
    type: str
  booted_after:
    description: Unix time, as in RV(time). O(node) must have been rebooted since then.
    type: int
  without:
    description: Nodes that may be offline, drained or in maintenance mode.
    type: list
    elements: str
    default: []
  checks:
    description: The checks to run. Defaults to all. An empty list only reads RV(time).
    type: list
    elements: str
    choices: [quorum, fencing, nodes, replication, backups, tasks, ceph, groups]
  accept:
    description:
      - Checks whose problems are ignored, by their names in O(checks), and V(storages) and V(services) of O(node).
      - V(nodes:spare) accepts that the node C(spare) is off, drained or in HA maintenance mode, and that replication
        to it fails.
      - Health checks of Ceph can be accepted one by one, such as V(POOL_NEARFULL). Ceph must still have recovered, and
        allow the stop.
    type: list
    elements: str
    default: []
  timeout:
    description: Seconds to wait until all checks pass; V(0) means a single attempt.
    type: str
    default: "0"
seealso:
  - module: pve.mobility.preflight
  - module: pve.mobility.node_maintenance
"""

EXAMPLES = r"""
- name: Check that a node can be taken out of service
  pve.mobility.cluster_ready:

- name: Wait until pve3 is back with the new kernel
  pve.mobility.cluster_ready:
    node: pve3
    kernel: 7.0.2-1-pve
    timeout: 15m
"""

RETURN = r"""
ready:
  description: Whether all checks passed.
  returned: success
  type: bool
  sample: true
problems:
  description: The problems found, and how to fix them. If the task fails, they are in RV(failure).
  returned: success
  type: list
  elements: dict
  sample:
    [{check: replication, node: pve1, message: replication job 104-0 to pve3 has never run, remedy: see the log of job
    104-0 on pve1}]
time:
  description: Unix time in the cluster.
  returned: success
  type: int
  sample: 1795413630
version:
  description: Version of pve-manager on O(node).
  returned: success
  type: str
  sample: 9.2.11
kernel:
  description: Running kernel of O(node).
  returned: success
  type: str
  sample: 7.0.2-1-pve
uptime:
  description: Seconds since O(node) started.
  returned: success
  type: int
  sample: 73
ceph:
  description: Whether the nodes run Ceph, its health, and whether the flag C(noout) is set.
  returned: success
  type: dict
  sample: {"present": true, "health": "HEALTH_OK", "noout": false}
duration_s:
  description: How long it took in seconds.
  returned: success
  type: float
  sample: 0.2
findings: {description: Always empty. See RV(problems)., returned: failure, type: list, elements: dict, sample: []}
failure:
  description: All values of a successful run, and C(kind), which is one of
    R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: blocked, problems: [{check: quorum, message: the cluster has no quorum, remedy: bring back a node}]}
"""

from dataclasses import replace
from typing import Any

from ..module_utils.argument_spec import spec
from ..module_utils.execution.drain.unfinished import open_drains
from ..module_utils.execution.node.ready import CHECKS, from_options
from ..module_utils.execution.node.ready import run as look
from ..module_utils.execution.replication.incomplete import incomplete_replicas
from ..module_utils.surface import Call, main, read_only_module

SPEC = spec(
    node={"type": "str"},
    version={"type": "str"},
    kernel={"type": "str"},
    booted_after={"type": "int"},
    without={"type": "list", "elements": "str", "default": []},
    checks={"type": "list", "elements": "str", "choices": list(CHECKS)},
    accept={"type": "list", "elements": "str", "default": []},
    timeout={"type": "str", "default": "0"},
)


@read_only_module
def work(call: Call) -> dict[str, Any]:
    wanted = replace(from_options(call.params), read_drains=open_drains)
    return look(call.session, wanted, judge_replicas=incomplete_replicas)


if __name__ == "__main__":
    main(SPEC, work)
