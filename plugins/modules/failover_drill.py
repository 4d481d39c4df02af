#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Starting guests from their replicas."""

from __future__ import annotations

DOCUMENTATION = r"""
module: failover_drill
short_description: Test whether guests boot from their replicas
version_added: 1.0.0
description:
  - For each guest, clones the newest copy on the node with its replica, starts a temporary guest from the clones, waits
    until it has proved that it boots, and removes it.
  - The guest, its replica and the settings of its job are not changed. While a clone exists, only the first run of the
    job works, and later ones fail. If that can happen, the task says beforehand how old the copy can get.
  - A job that has run meanwhile is run again when the clones have gone. The task waits up to 10 minutes for that.
  - The temporary guest has its own ID, MAC addresses and UUID. Devices of the node, disks that are not replicated,
    CD-ROMs and hook scripts are left out. Without O(bridge), its network devices have no link.
  - Guests boot in the order in which a node starts them (V(startup) in their options), or in that of O(boot_order).
    Guests with the same place in the order boot together, and the next ones follow when each has a result.
  - Temporary guests only use memory that is free on the node.
  - If a drill is interrupted, replication of its guests fails until the next one removes what it has left. Run only
    one drill in a cluster at a time.
notes:
  - The host of the task must be a node of the cluster, on which Ansible is root. Use C(delegate_to). It can be any
    node, because nodes run commands on each other over SSH. The API cannot clone a replica.
  - "Privileges: C(Sys.Audit) on C(/) and C(/nodes), C(Datastore.Audit) on C(/storage), C(SDN.Use) on C(/sdn/zones), and
    on C(/vms) C(VM.Allocate), C(VM.Audit), C(VM.PowerMgmt), C(VM.Config.CPU), C(VM.Config.Disk), C(VM.Config.HWType),
    C(VM.Config.Memory), C(VM.Config.Network) and C(VM.Config.Options). VMs with the guest agent also need
    C(VM.GuestAgent.Audit), or with O(proof) C(VM.GuestAgent.Unrestricted)."
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes
  - pve.mobility.options.report
options:
  guests:
    description:
      - The guests, as a list of IDs and names, or as a dictionary with V(vmids), V(names), V(tags), V(pools) and
        V(nodes) as in M(pve.mobility.replication_info). Text such as V(100-105) or V(tags=db) works too.
    type: raw
    required: true
  bridge:
    description:
      - Isolated bridge or VNet for all network devices. It must exist on the nodes with the replicas. The temporary
        guests keep their IP addresses, so it must not be connected to the network of the guests.
      - Guests that are started keep running until all have a result, so that later ones can use them.
    type: str
  boot_order:
    description: Tags. Guests with the first one boot first, and guests without any of them last.
    type: list
    elements: str
    default: []
  proof:
    description:
      - The health check that shows that a guest has booted. It is a port on which the guest has to listen, or a command
        that has to succeed in it. VMs need the guest agent for it.
      - By default, the guest agent of a VM has to answer, and the services of a container have to be started
        (systemd, OpenRC or SysV init).
        A VM without the agent is watched for a minute, and reported as V(started).
    type: str
    default: ""
  proof_by_tag:
    description: Health checks by tag, which replace O(proof) for guests with that tag. The first matching tag applies.
    type: dict
    default: {}
  parallel:
    description: How many guests to boot at the same time.
    type: int
    default: 4
  timeout:
    description: How long to wait for the health check of each guest, in seconds or for example V(10m).
    type: str
    default: 5m
  first_vmid:
    description:
      - The ID of a temporary guest is this number plus the ID of the guest. IDs above it must not be used otherwise.
        Keep it the same, so that what an interrupted drill has left is found.
      - If the datacenter's C(next-id) enforces a range without the default, half of its upper limit is used.
    type: int
    default: 9000000
attributes:
  diff_mode:
    support: N/A
    details:
      - Nothing that a drill creates remains.
seealso:
  - module: pve.mobility.failover_info
  - module: pve.mobility.replication_policy
"""

EXAMPLES = r"""
- name: Test whether the databases boot from their replicas, and then the web servers
  pve.mobility.failover_drill:
    guests:
      tags: [db, web]
    boot_order: [db, web]
    proof_by_tag:
      db: 5432
      web: curl -fs http://localhost/health
  delegate_to: pve1
  register: drill

- name: Make sure that all have booted
  ansible.builtin.assert:
    that: drill.problems | length == 0
"""

RETURN = r"""
summary:
  description: The result in one sentence.
  returned: success
  type: str
  sample: 9 of 10 guests booted from replicas, 1 started without a health check.
guests:
  description: The guests. Each also has C(vmid) and C(name).
  returned: success
  type: list
  elements: dict
  contains:
    node: {description: Node with the replica that was tested., type: str, sample: pve2}
    state:
      description:
        - V(booted) with a passed health check, V(started) without one, V(failed), or V(planned) in check mode.
      type: str
      sample: booted
    result:
      description: The state in words.
      type: str
      sample: "booted on pve2 in 41 s: the guest agent answers"
    boot_s: {description: Seconds from the start until the health check passed., type: int, sample: 41}
    proof: {description: What the health check has observed., type: str, sample: the guest agent answers}
    problem: {description: What went wrong., type: str, sample: It has no replica on a node that is online.}
    age_s: {description: Age of the copy at the start of the drill in seconds., type: int, sample: 512}
    worst_age_s:
      description: How old the copy can get in seconds; V(null) if the drill is too short to make a run fail.
      type: int
      sample: 425
    last_sync: {description: Unix time of the copy., type: int, sample: 1795401720}
    left_out:
      description: Disks, devices and settings that the temporary guest lacked.
      type: list
      elements: str
      sample: [hostpci0]
    replication:
      description: How replication went on during the drill and after it.
      type: str
      sample: stopped during the drill, and has caught up
problems:
  description: Guests that did not boot as expected, temporary guests that could not be removed, and jobs that now fail.
  returned: success
  type: list
  elements: str
  sample: []
removed:
  description: Temporary guests that an interrupted drill had left. Only then, the task is reported as changed.
  returned: success
  type: list
  elements: str
  sample: [9000104 on pve2]
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: permission}
"""

from typing import Any

from ..module_utils.argument_spec import spec
from ..module_utils.execution.failover.drill import DrillRequest
from ..module_utils.execution.failover.drill import run as drill
from ..module_utils.execution.node.host import Host
from ..module_utils.surface import Call, main

SPEC = spec(
    guests={"type": "raw", "required": True},
    bridge={"type": "str"},
    boot_order={"type": "list", "elements": "str", "default": []},
    proof={"type": "str", "default": ""},
    proof_by_tag={"type": "dict", "default": {}},
    parallel={"type": "int", "default": 4},
    timeout={"type": "str", "default": "5m"},
    first_vmid={"type": "int", "default": 9_000_000},
    report={"type": "path"},
)


def work(call: Call, host: Host | None = None) -> dict[str, Any]:
    options = {name: call.params[name] for name in DrillRequest.__dataclass_fields__}
    return drill(call.session, DrillRequest(**options), call.report, host, call.check)


if __name__ == "__main__":
    main(SPEC, work)
