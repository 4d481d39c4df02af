#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""ZFS on a node."""

from __future__ import annotations

DOCUMENTATION = r"""
module: zfs_info
short_description: Read ZFS pools, datasets and snapshots of a node, and find tools that use them
version_added: 1.0.0
description:
  - Reads ZFS data of a node with C(zpool) and C(zfs), and finds out which tool created each snapshot. The API of
    Proxmox VE only knows pools.
  - It also finds traces of sanoid, syncoid, zrepl, znapzend, zfs-auto-snapshot and pve-zsync, which may interfere with
    replication. pve-zsync jobs fail after their guest has migrated to another node.
  - On a node without ZFS, RV(available) is V(false).
notes:
  - Run it as root on the node itself.
  - Tools are recognized by the names of their snapshots, and guest snapshots by the configurations in C(/etc/pve). The
    names used by zrepl, znapzend and zfsnap are configurable, so check RV(tools) too.
extends_documentation_fragment:
  - pve.mobility.attributes.info
  - pve.mobility.attributes
options:
  pools:
    description: The pools to read. Defaults to all.
    type: list
    elements: str
    default: []
  snapshots:
    description:
      - Which snapshots to list. The datasets always include the number of snapshots by owner.
      - V(foreign) lists snapshots that Proxmox VE did not create, snapshots with holds, and leftovers of migrations.
    type: str
    choices: [foreign, all, none]
    default: foreign
  guests_of:
    description:
      - Nodes whose guests are listed in RV(guests), for example because they are offline. Their configurations are in
        C(/etc/pve) of every node.
    type: list
    elements: str
    default: []
attributes:
  action_group:
    support: none
seealso:
  - module: pve.mobility.cluster_info
"""

EXAMPLES = r"""
- name: Read the ZFS data of the nodes
  pve.mobility.zfs_info:
  register: zfs

- name: Check that all pools are healthy
  ansible.builtin.assert:
    that: zfs.pools | rejectattr('healthy') | length == 0
    fail_msg: "{{ zfs.pools | rejectattr('healthy') | map(attribute='name') | join(', ') }}"

- name: Show which other tools are in use
  ansible.builtin.debug:
    msg: "{{ zfs.tools | map(attribute='tool') | unique | list }}"
"""

RETURN = r"""
available: {description: Whether the node has the commands of ZFS., returned: success, type: bool}
pools:
  description:
    - The pools, with sizes in bytes. C(capacity) is the percentage in use, C(healthy) means online without known
      errors. C(status), C(scan) and C(errors) are the lines of C(zpool status).
  returned: success
  type: list
  elements: dict
  sample:
    [{name: rpool, size: 1992864825344, allocated: 1208925819614, free: 783939005730, capacity: 60, health: ONLINE,
    healthy: true, status: null, scan: scrub repaired 0B in 00:10:03, errors: No known data errors}]
datasets:
  description:
    - Filesystems and volumes, with sizes in bytes. C(origin) is the snapshot that it was cloned from. C(vmid) and
      C(kind) (V(vm), V(base), V(subvol) or V(basevol)) are set for volumes of guests. C(snapshots) is the number of
      snapshots by owner, as in RV(snapshots[].owner).
  returned: success
  type: list
  elements: dict
  sample:
    [{name: rpool/data/vm-104-disk-0, type: volume, used: 21474836480, available: 783939005730, referenced: 10737418240,
    mountpoint: null, volsize: 34359738368, origin: null, vmid: 104, kind: vm, encryption: "off", refreservation: null,
    snapshots: {replication: 1, sanoid: 24}}]
snapshots:
  description: Snapshots selected by O(snapshots), oldest first, with sizes in bytes.
  returned: when O(snapshots) is not V(none)
  type: list
  elements: dict
  contains:
    dataset: {description: The dataset., type: str, sample: rpool/data/vm-104-disk-0}
    name: {description: "The name after the @.", type: str, sample: "autosnap_2026-11-23_03:00:00_hourly"}
    owner:
      description:
        - Who created it. V(replication), V(migration), V(template), V(vzdump), V(guest) and V(cv4pve-autosnap) are
          Proxmox VE's own, V(pve-zsync), V(sanoid), V(syncoid), V(zfs-auto-snapshot), V(zrepl), V(znapzend) and
          V(zfsnap) are other tools. V(unknown) means none of them.
      type: str
      sample: sanoid
    used: {description: Space used only by this snapshot., type: int, sample: 4194304}
    referenced: {description: Size of its data., type: int, sample: 10737418240}
    creation: {description: Creation as Unix time., type: int, sample: 1795402800}
    held: {description: Whether it has holds that prevent its removal., type: bool}
    holds: {description: Tags of the holds., type: list, elements: str, sample: []}
tools:
  description: Traces of other tools. C(kind) is V(file), V(section) of a file, V(property) or V(bookmark).
  returned: success
  type: list
  elements: dict
  sample: [{tool: zfs-auto-snapshot, kind: property, where: rpool/data, detail: "com.sun:auto-snapshot=true"}]
pve_zsync_jobs:
  description:
    - Jobs of pve-zsync. C(source) is a guest or a dataset, C(maxsnap) and C(dest_maxsnap) are the numbers of snapshots
      to keep on both sides, C(limit) is in KiB/s, C(state) the result of the last run and C(last_sync) its time.
  returned: success
  type: list
  elements: dict
  sample:
    [{name: default, source: "104", destination: "10.0.0.9:backup/vm", schedule: "*/15 * * * *", enabled: true,
    maxsnap: 7, dest_maxsnap: 14, limit: null, state: ok, last_sync: "2026-11-23_20:00:01"}]
receivers:
  description:
    - Streams that the node receives into disks of guests, or waits for; null if its processes cannot be read.
      C(pids) are those of C(pvesm import) and C(zfs recv), C(age_s) is how long they have run.
  returned: success
  type: list
  elements: dict
  sample: [{disk: vm-104-disk-0, dataset: rpool/data/vm-104-disk-0, pids: [2616, 2638], age_s: 412}]
guests:
  description:
    - Guests of O(guests_of), with the configuration lines that decide where they can start.
    - C(config) includes pending changes, except those of disks. A guest with such changes also has C(pending).
  returned: success
  type: list
  elements: dict
  sample: [{vmid: 104, type: qemu, node: pve1, config: {scsi0: "tank:vm-104-disk-0,size=8G"}}]
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: invalid}
"""

from functools import partial
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ..module_utils.api.errors import MobilityError
from ..module_utils.execution.zfs.read import NO_ZFS, read_guests, read_zfs


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "pools": {"type": "list", "elements": "str", "default": []},
            "snapshots": {"type": "str", "choices": ["foreign", "all", "none"], "default": "foreign"},
            "guests_of": {"type": "list", "elements": "str", "default": []},
        },
        supports_check_mode=True,
    )
    module.run_command_environ_update = {"LC_ALL": "C", "LANG": "C"}
    try:
        guests = read_guests(Path("/"), module.params["guests_of"])
        command = module.get_bin_path("zfs")
        if not command:
            module.exit_json(guests=guests, **NO_ZFS)
        run = partial(module.run_command, path_prefix=str(Path(command).parent))
        result = read_zfs(run, Path("/"), module.params["pools"], module.params["snapshots"])
        module.exit_json(available=True, guests=guests, **result)
    except MobilityError as error:
        module.fail_json(msg=error.message, failure=error.failure())


if __name__ == "__main__":
    main()
