#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Offsite copies on their server."""

from __future__ import annotations

DOCUMENTATION = r"""
module: offsite_info
short_description: List the offsite copies on a server
version_added: 1.0.0
author: pve.mobility contributors (@pve-mobility)
description:
  - Lists what a dataset for offsite copies holds, and which copies of a guest can be restored. It needs no cluster.
notes:
  - Run it as root on the host with the copies.
extends_documentation_fragment:
  - pve.mobility.attributes.info
  - pve.mobility.attributes
options:
  dataset:
    description: Dataset with the copies. If it does not exist, the lists are empty.
    type: str
    required: true
  guest:
    description: ID of the guest whose copies are listed in RV(copies).
    type: str
  name:
    description: Name of the jobs that made the copies.
    type: str
    default: offsite
attributes:
  action_group:
    support: none
seealso:
  - module: pve.mobility.offsite_restore
  - module: pve.mobility.replication_info
"""

EXAMPLES = r"""
- name: List the copies of a guest
  pve.mobility.offsite_info:
    dataset: vault/offsite
    guest: 104
  delegate_to: backup1.example.org
"""

RETURN = r"""
datasets:
  description: The datasets below O(dataset), with their snapshots, oldest first.
  returned: success
  type: list
  elements: dict
  sample: [{name: vm-104-disk-0, snapshots: [{name: "rep_offsite_2026-11-23_02:00:00", guid: "8114396711409823521"}]}]
copies:
  description: The copies of O(guest), newest first. C(volumes) are from the configuration that was saved with each.
  returned: success
  type: list
  elements: dict
  sample:
    - time: "2026-11-23_02:00:00"
      type: qemu
      complete: true
      problem: null
      datasets: [vm-104-disk-0]
      volumes: {scsi0: "tank:vm-104-disk-0,size=8G"}
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: invalid}
"""

from ansible.module_utils.basic import AnsibleModule

from ..module_utils.execution.offsite.info import run
from ..module_utils.host_module import run_on_host


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "dataset": {"type": "str", "required": True},
            "guest": {"type": "str"},
            "name": {"type": "str", "default": "offsite"},
        },
        supports_check_mode=True,
    )
    run_on_host(module, lambda command: run(command, module.params))


if __name__ == "__main__":
    main()
