#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""A ZFS storage."""

from __future__ import annotations

DOCUMENTATION = r"""
module: zfs_storage
short_description: Manage the definition of a ZFS storage
version_added: 1.0.0
description:
  - Creates, changes or removes a storage of type C(zfspool). The definition applies to the whole cluster, so the same
    dataset must exist on every node. Replication, and migrations without O(ignore:target_storage), depend on this.
  - Before a node is added, the module checks that the pool and dataset exist there. It refuses changes that would make
    a disk unavailable to its guest, or if it cannot rule that out. Proxmox VE itself checks neither.
  - The dataset and type of a storage cannot change. If you ask for that, the error explains the alternative.
notes:
  - The finding C(release-unproven) means that an offline node may run a newer release than every API host, so that
    the change might remove options that only that node knows.
  - "Privileges: C(Datastore.Audit) and C(Datastore.Allocate) on C(/storage), C(Sys.Audit) on C(/) to see the pools of
    added nodes, and C(VM.Audit) on C(/vms) to see the guests of removed nodes."
  - If someone else changes C(storage.cfg) at the same time, the module reads it again and repeats its checks.
  - O(sparse) and O(blocksize) only apply to new volumes. Turning O(sparse) on warns of those that stay thick.
  - Proxmox VE activates a new storage on the node that receives the request, if the storage is defined for it.
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes
  - pve.mobility.options.findings
  - pve.mobility.options.limits
options:
  storage:
    description: ID of the storage.
    type: str
    required: true
  state:
    description:
      - Whether the storage should be defined. V(absent) removes the definition, but never any data.
    type: str
    choices: [present, absent]
    default: present
  pool:
    description: The dataset, such as V(rpool/data). Required for a new storage. It cannot be changed later.
    type: str
  content:
    description:
      - Allowed content types. A new storage allows V(images) and V(rootdir) by default.
      - From Proxmox VE 9.3 on, V(images) consists of V(vm-vol) (disks of VMs) and V(vm-state) (their saved memory), and
        V(rootdir) is V(ct-vol). A storage that already allows the same keeps its spelling.
    type: list
    elements: str
    choices: [images, rootdir, vm-vol, vm-state, ct-vol]
  nodes:
    description:
      - Nodes that have the storage. An empty list means every node, including those that join later. By default, an
        existing storage keeps its nodes, and a new one is on every node.
    type: list
    elements: str
  sparse: {description: Whether new volumes are thin-provisioned., type: bool}
  blocksize:
    description: Block size of new volumes, a power of 2, such as V(16k).
    type: str
  mountpoint:
    description: Mount point of the dataset. Proxmox VE detects it when a storage is created.
    type: str
  disable: {description: Whether to disable the storage on every node., type: bool}
attributes:
  diff_mode:
    details:
      - Shows the definition as in C(storage.cfg).
seealso:
  - module: pve.mobility.zfs_storage_info
  - module: pve.mobility.cluster_options
"""

EXAMPLES = r"""
- name: Define a storage on every node
  pve.mobility.zfs_storage:
    storage: tank
    pool: tank/vm
    sparse: true
    nodes: []

- name: Show the pool of each node
  pve.mobility.zfs_storage:
    storage: tank
  check_mode: true
  register: tank

- name: Remove an unused definition
  pve.mobility.zfs_storage:
    storage: old-tank
    state: absent
"""

RETURN = r"""
storage:
  description: The definition as it is now, or would be in check mode; null if it is absent.
  returned: success
  type: dict
  sample: {"storage": "tank", "type": "zfspool", "pool": "tank/vm", "content": "images,rootdir", "sparse": "1"}
nodes:
  description:
    - The storage and its pool on each node, with sizes in bytes. C(enabled) means that it is defined for the node,
      C(active) that it is available. C(health) is V(null) without a pool. C(dataset) says whether the dataset exists;
      V(null) means unknown, with the reason in C(why). C(capacity) is the percentage of the pool in use,
      and C(reserved) the same with reservations.
  returned: success
  type: list
  elements: dict
  sample:
    [{node: pve1, enabled: true, active: true, total: 1992864825344, used: 1208925819614, avail: 783939005730, health:
    ONLINE, dataset: true, pool_size: 1992864825344, pool_alloc: 1208925819614, capacity: 61,
    reserved: 63, why: ""}]
updated: {description: Options that were changed., returned: success, type: list, elements: str, sample: [nodes]}
removed: {description: Options that were removed., returned: success, type: list, elements: str, sample: []}
findings:
  description:
    - Findings about the change, as in M(pve.mobility.preflight). Their IDs are V(dataset-missing), V(dataset-unproven),
      V(pool-unhealthy), V(storage-twice), V(storage-in-use), V(storage-unproven), V(storage-still-named),
      V(storage-has-permissions), V(replica-last-copy) and V(storage-holds-copies).
  returned: always
  type: list
  elements: dict
  sample: [{"id": "dataset-missing", "severity": "block", "node": "pve3", "storage": "tank"}]
through:
  description: The API host that was used, and its release.
  returned: success
  type: dict
  sample: {"host": "pve1.example.org:8006", "release": "9.2"}
failure:
  description:
    - Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
    - C(kept) means that a new storage is defined although it could not be activated.
  returned: failure
  type: dict
  sample: {kind: node_unreachable, kept: true}
"""

from typing import Any

from ..module_utils.argument_spec import FINDINGS, property_option, spec
from ..module_utils.execution.storage.zfs_storage import from_options
from ..module_utils.execution.storage.zfs_storage import run as keep
from ..module_utils.surface import Call, main

SPEC = spec(
    storage={"type": "str", "required": True},
    state={"type": "str", "choices": ["present", "absent"], "default": "present"},
    pool={"type": "str"},
    content={"type": "list", "elements": "str", "choices": ["images", "rootdir", "vm-vol", "vm-state", "ct-vol"]},
    nodes={"type": "list", "elements": "str"},
    sparse={"type": "bool"},
    blocksize={"type": "str"},
    mountpoint={"type": "str"},
    disable={"type": "bool"},
    bwlimit=property_option("bwlimit"),
    **FINDINGS,
)


def work(call: Call) -> dict[str, Any]:
    return keep(call.session, from_options(call.params), check=call.check)


if __name__ == "__main__":
    main(SPEC, work)
