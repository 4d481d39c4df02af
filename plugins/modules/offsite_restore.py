#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Restore of a guest from its offsite copy."""

from __future__ import annotations

DOCUMENTATION = r"""
module: offsite_restore
short_description: Restore a guest from its offsite copy
version_added: 1.0.0
author: pve.mobility contributors (@pve-mobility)
description:
  - Creates a guest on a node from the newest complete copy that C(pve-zsync) has made of it. The guest is not started,
    and the copy is not changed.
  - It never replaces a volume, or a guest whose node may run, not even one that appears during the restore.
    After a failure, the disks that
    were copied are removed. After an interruption, the next run keeps those that are complete.
  - Cloud-init drives are created again, and media are ejected. Snapshots of the guest are not part of the copy.
notes:
  - Run it as root on the node that gets the guest. The node must be able to log in to the other host as root with its
    key. The playbook C(pve.mobility.offsite_restore) prepares that.
extends_documentation_fragment:
  - pve.mobility.attributes
options:
  guest:
    description: ID of the guest.
    type: str
    required: true
  source:
    description: Address of the other host, and the dataset with the copies there, such as V(backup1:vault/offsite).
    type: str
    required: true
  storage:
    description: ZFS storage for the disks. If two disks have the same name, one of them gets the next free number.
    type: str
    required: true
  name:
    description: Name of the jobs that made the copies.
    type: str
    default: offsite
  time:
    description: Time of the copy, such as V(2026-11-23_02:00:00). Defaults to the newest complete one.
    type: str
  powered_off:
    description:
      - Your statement that these nodes have no power. A guest of one of them is replaced, unless the node shows a sign
        of life. Its old configuration and disks are kept. See M(pve.mobility.recover_node).
    type: list
    elements: str
    default: []
  server_facts:
    description:
      - The result of M(pve.mobility.offsite_info) on the other host. Check mode then needs no SSH login there.
      - Only check mode uses it.
    type: dict
attributes:
  action_group:
    support: none
  diff_mode:
    details:
      - Shows the volumes of the guest. The rest of its configuration may hold passwords.
  idempotent:
    support: partial
    details:
      - A second run changes nothing and fails, because the guest exists.
seealso:
  - module: pve.mobility.offsite_info
  - module: pve.mobility.offsite_jobs
"""

EXAMPLES = r"""
- name: Restore a lost guest on this node
  pve.mobility.offsite_restore:
    guest: 150
    source: backup1.example.org:vault/offsite
    storage: tank
"""

RETURN = r"""
vmid:
  description: ID of the guest.
  returned: success
  type: int
  sample: 150
type:
  description: V(qemu) or V(lxc).
  returned: success
  type: str
  sample: qemu
node:
  description: The node that has the guest.
  returned: success
  type: str
  sample: pve1
time:
  description: Time of the copy that was restored.
  returned: success
  type: str
  sample: "2026-11-23_02:00:00"
disks:
  description: The restored disks.
  returned: success
  type: list
  elements: dict
  sample: [{disk: scsi0, volume: "tank:vm-150-disk-0"}]
missing:
  description: Disks that C(pve-zsync) does not copy. They stay in the configuration, because they may still exist.
  returned: success
  type: list
  elements: str
  sample: [scsi1]
ejected:
  description: Drives whose medium was ejected.
  returned: success
  type: list
  elements: str
  sample: [ide2]
incomplete:
  description: Newer copies that were skipped.
  returned: success
  type: list
  elements: dict
  sample: [{time: "2026-11-24_02:00:00", problem: its configuration was not saved}]
summary:
  description: The result in words, and what to do next.
  returned: success
  type: str
  sample: 150 is on pve1 with its data of 2026-11-23 02:00:00.
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: conflict}
"""

from ansible.module_utils.basic import AnsibleModule

from ..module_utils.execution.offsite.restore import run
from ..module_utils.host_module import run_on_host


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "guest": {"type": "str", "required": True},
            "source": {"type": "str", "required": True},
            "storage": {"type": "str", "required": True},
            "name": {"type": "str", "default": "offsite"},
            "time": {"type": "str"},
            "powered_off": {"type": "list", "elements": "str", "default": []},
            "server_facts": {"type": "dict"},
        },
        supports_check_mode=True,
    )
    run_on_host(module, lambda command: run(command, module.params, check=module.check_mode))


if __name__ == "__main__":
    main()
