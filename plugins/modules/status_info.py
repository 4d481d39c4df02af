#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Lists the work in progress."""

from __future__ import annotations

DOCUMENTATION = r"""
module: status_info
short_description: Show unfinished drains, upgrades and other work
version_added: 1.0.0
description:
  - Lists the work that this collection has recorded in the cluster or in the state folder of this machine, with the
    guests that are away or shut down, the flags that it has set, and the command that finishes it.
  - It also lists what finished work has left behind, such as kept datasets and kept sources, and guests that have
    left their backup job or their offsite copies behind.
  - It names guests of HA or replication whose node lacks their disks.
  - It names HA-managed guests that an interrupted task has left without a failover, and guests whose last writes on a
    dead node would be overwritten, with the command that keeps those.
notes:
  - To see whether a kept dataset still exists, or the disks of a guest that is off, it connects to that node as root,
    if the inventory has it.
  - "Privileges: C(Pool.Audit) on C(/pool/pve-mobility) to see the records, and C(VM.Audit) to see where guests are."
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.policy.placement
  - pve.mobility.attributes.info
  - pve.mobility.attributes
seealso:
  - module: pve.mobility.drain
"""

EXAMPLES = r"""
- name: Read the work in progress
  pve.mobility.status_info:
  register: cluster_status

- name: Show it
  ansible.builtin.debug:
    var: cluster_status.lines
"""

RETURN = r"""
work:
  description:
    - One entry for each piece of work. C(kind) is V(drain), V(upgrade), V(recovery) or V(remote).
    - C(state) is V(running), V(interrupted), V(waiting) (the last run has ended, and something is left), V(unreadable),
      or V(unknown) for an upgrade of an older version. A run that died elsewhere is V(running) for C(lease_s) seconds.
    - C(since) is a Unix time. C(cordoned) lists the nodes that take no guests. C(command) resumes or finishes the work.
    - C(out_of_service) is true for an upgrade, a recovery and a drain. For a drain, it turns false when the node is
      restored, or has all its guests back.
    - C(safeguards) names what has to be added to that command, such as V(proof) and V(after_drain).
  returned: success
  type: list
  elements: dict
  sample:
    - kind: drain
      subject: pve1
      title: drain of pve1
      state: waiting
      owner: ops on laptop
      since: 1795240800
      lease_s: 0
      step: drained
      cordoned: []
      out_of_service: true
      away: [{vmid: 100, name: web, home: pve1, node: pve2, status: running}]
      stopped: [{vmid: 120, name: gpu, home: pve1, node: pve1, status: stopped}]
      flags: [{kind: maintenance, subject: pve1}]
      safeguards: []
      command: ansible-playbook pve.mobility.evacuate_node -e node=pve1 -e state=returned
left_behind:
  description: What is left to deal with, as findings such as C(left-behind), C(backup-lost) and C(placement-away).
  returned: success
  type: list
  elements: dict
  sample:
    - id: left-behind
      severity: warn
      message: 120 build ran until pve1 failed, and was not recovered
      remedy: start it, or run ansible-playbook pve.mobility.recover_node -e node=pve1 -e state=returned
      guest: 120
      node: pve1
      evidence: {what: guest, dataset: ""}
complete:
  description: Whether the user may see the records in the cluster.
  returned: success
  type: bool
  sample: true
lines:
  description: The status as lines of text.
  returned: success
  type: list
  elements: str
  sample: [No work is in progress.]
failure:
  description: C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: permission}
"""

from typing import Any

from ..module_utils.argument_spec import spec
from ..module_utils.execution.node.host import HostOf
from ..module_utils.execution.status import run
from ..module_utils.inputs.placement import parse_placement
from ..module_utils.surface import Call, main, read_only_module

SPEC = spec(placement={"type": "raw"})


def work(call: Call, host_of: HostOf | None = None) -> dict[str, Any]:
    return read_only_module(lambda call: run(call.session, host_of, parse_placement(call.params["placement"])))(call)


if __name__ == "__main__":
    main(SPEC, work)
