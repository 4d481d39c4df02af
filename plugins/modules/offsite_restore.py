#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Restore of guests from their offsite copies."""

from __future__ import annotations

DOCUMENTATION = r"""
module: offsite_restore
short_description: Restore guests from their offsite copies
version_added: 1.0.0
description:
  - Creates guests on a node from the newest complete copies that C(pve-zsync) has made of them, and starts them if you
    ask for it. The copies are not changed.
  - It never replaces a volume, or a guest whose node may run, not even one that appears during the restore.
    After a failure, the disks that were copied of that guest are removed. After an interruption, the next run keeps
    those that are complete.
  - Of several guests, those that exist are left alone, and one that fails does not stop the others. The task then
    fails, and returns RV(guests) too.
  - Volumes are thick unless the storage is sparse. One whose reservation does not fit stays thin, with a warning. The
    disk of a container grows, with a warning, if its data takes more than its size on this pool.
  - Cloud-init drives are created again, and media are ejected. Snapshots of the guest are not part of the copy.
notes:
  - Run it as root on the node that gets the guest. The node must be able to log in to the other host as root with its
    key. The playbook C(pve.mobility.offsite_restore) prepares that.
extends_documentation_fragment:
  - pve.mobility.attributes
options:
  guest:
    description:
      - The guests, as IDs and names, as a selector such as V(100-105) or V(tags=db), or V(all) for each with a copy.
      - Names and tags are those of the copies. C(nodes) and C(pools) only match guests that the cluster still lists.
    type: raw
    required: true
    aliases: [guests]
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
    description:
      - Time of the copy, such as V(2026-11-23_02:00:00). Defaults to the newest complete one.
      - For several guests, the newest complete copy of each up to this time, or up to the end of a day such as
        V(2026-11-23).
    type: str
  start:
    description:
      - Which restored guests to start, as far as the node has memory for them. V(auto) means those with C(onboot).
      - Make sure that the originals do not run. The next guests in the order start when each one before has a result.
    type: str
    choices: [auto, all, none]
    default: none
  boot_order:
    description: Tags. Guests with the first one boot first. Within that, their option C(startup) decides.
    type: list
    elements: str
    default: []
  proof:
    description:
      - A port or a command that proves that a guest has booted, as in M(pve.mobility.failover_drill).
      - V(HOST:PORT), such as V({name}.example.org:53), has to accept connections from the node.
    type: str
    default: ""
  proof_by_tag:
    description: Health checks by tag, which replace O(proof) for guests with that tag. The first matching tag applies.
    type: dict
    default: {}
  boot_timeout:
    description: Seconds to wait for the health check of each guest, or a duration such as V(10m).
    type: str
    default: 5m
  powered_off:
    description:
      - Your statement that these nodes have no power. A guest of one of them is replaced, unless the node shows a sign
        of life. Its old configuration and disks are kept. See M(pve.mobility.recover_node).
    type: list
    elements: str
    default: []
  placement:
    description:
      - R(Placement rules, ansible_collections.pve.mobility.docsite.placement). The playbook passes C(pve_placement).
      - A guest that would break a strict rule on this node is not restored. Other rules yield, with a warning.
    type: raw
  accept:
    description: V(placement) lets strict rules yield too.
    type: list
    elements: str
    choices: [placement]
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
      - A second run changes nothing. If exactly one guest was named, it fails, because that guest exists.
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
guests:
  description: The selected guests. Each also has the keys from RV(vmid) to RV(incomplete), except RV(node).
  returned: unless the task is refused as a whole
  type: list
  elements: dict
  contains:
    name: {description: Name of the guest., type: str, sample: billing-db}
    state:
      description:
        - V(restored), then V(booted) with a passed health check or V(started) without one. V(exists) if it was left
          alone, V(failed) if it was not restored, or V(planned) in check mode.
      type: str
      sample: booted
    problem: {description: "Why it was not restored, or did not boot.", type: str, sample: null}
    proof: {description: What the health check has observed., type: str, sample: the guest agent answers}
    boot_s: {description: Seconds from the start until the health check passed., type: int, sample: 41}
    result: {description: The state in words., type: str, sample: "150 wiki exists on pve1, and is left alone."}
problems:
  description: The guests that were not restored or did not boot, each with the reason.
  returned: with RV(guests)
  type: list
  elements: str
  sample: []
vmid:
  description: ID of the guest.
  returned: for one guest
  type: int
  sample: 150
type:
  description: V(qemu) or V(lxc).
  returned: for one guest
  type: str
  sample: qemu
node:
  description: The node that has the guest.
  returned: success
  type: str
  sample: pve1
time:
  description: Time of the copy that was restored.
  returned: for one guest
  type: str
  sample: "2026-11-23_02:00:00"
disks:
  description: The restored disks.
  returned: for one guest
  type: list
  elements: dict
  sample: [{disk: scsi0, volume: "tank:vm-150-disk-0"}]
missing:
  description: Disks that C(pve-zsync) does not copy. They stay in the configuration, because they may still exist.
  returned: for one guest
  type: list
  elements: str
  sample: [scsi1]
ejected:
  description: Drives whose medium was ejected.
  returned: for one guest
  type: list
  elements: str
  sample: [ide2]
incomplete:
  description: Newer copies that were skipped.
  returned: for one guest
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
            "guest": {"type": "raw", "required": True, "aliases": ["guests"]},
            "source": {"type": "str", "required": True},
            "storage": {"type": "str", "required": True},
            "name": {"type": "str", "default": "offsite"},
            "time": {"type": "str"},
            "start": {"type": "str", "choices": ["auto", "all", "none"], "default": "none"},
            "boot_order": {"type": "list", "elements": "str", "default": []},
            "proof": {"type": "str", "default": ""},
            "proof_by_tag": {"type": "dict", "default": {}},
            "boot_timeout": {"type": "str", "default": "5m"},
            "powered_off": {"type": "list", "elements": "str", "default": []},
            "placement": {"type": "raw"},
            "accept": {"type": "list", "elements": "str", "choices": ["placement"], "default": []},
            "server_facts": {"type": "dict"},
        },
        supports_check_mode=True,
    )
    run_on_host(module, lambda command: run(command, module.params, check=module.check_mode))


if __name__ == "__main__":
    main()
