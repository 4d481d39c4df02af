#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""A cluster as a file."""

from __future__ import annotations

DOCUMENTATION = r"""
module: export
short_description: Write a cluster to a file of variables, or take its changes into that file
version_added: 1.1.0
description:
  - Saves what M(pve.mobility.export_info) returns in a file on the controller. Nothing is changed in the cluster.
  - A file that differs is left as it is, and the task fails, unless O(update) or O(overwrite) is set.
notes:
  - "Privileges: as M(pve.mobility.export_info)."
requirements:
  - ruamel.yaml on the controller, only for O(update)
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes
attributes:
  diff_mode:
    details:
      - Shows the changes in the file.
options:
  dest:
    description:
      - The file. A folder gets C(HOST.yml), as C(host_vars) needs it.
      - In a play with several hosts, the name of the host is added to a name that does not have it.
    type: path
  layouts:
    description:
      - A file for C(pve_layouts), with a line for each guest, for O(pve.mobility.guest_layout#module:layouts). It only
        states what exists, which is the guest's node, the storage of each of its own disks, and all nodes with its data
        if it has a replica.
      - What would cause a step is left out, with a comment. So is a node that HA will change by itself.
      - Give this or O(dest).
    type: path
    version_added: 2.2.0
  update:
    description:
      - Whether to change in an existing file only what differs from the cluster. Comments, order and your own rules
        stay. Guests that are gone leave their rules.
      - A change in the file that was not applied yet is taken back.
    type: bool
    default: false
  overwrite:
    description: Whether to replace a file with other content.
    type: bool
    default: false
seealso:
  - module: pve.mobility.drift_info
  - module: pve.mobility.apply
"""

EXAMPLES = r"""
- name: Take deliberate changes of the cluster into its file
  pve.mobility.export:
    dest: cluster.yml
    update: true
"""

RETURN = r"""
changes:
  description: One line for each change of the file.
  returned: when O(update) has read an existing file
  type: list
  elements: str
  sample: ["replication_rules: main: guests: added 101"]
cluster: {description: The name of the cluster., returned: with O(dest), type: str, sample: demo}
variables:
  description: The variables.
  returned: success
  type: dict
  sample: {pve_exact: true, zfs_storage_standard: {tank: {pool: tank/vm, sparse: true}}}
dest: {description: The file., returned: success, type: str, sample: /srv/infra/cluster.yml}
notes:
  description: What could be standardised, or with O(layouts) what is left out.
  returned: success
  type: list
  elements: str
  sample: []
text:
  description: The content of the file.
  returned: success
  type: str
  sample: "pve_exact: true\n"
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: permission}
"""
