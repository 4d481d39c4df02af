#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Finds the inventory hosts of nodes; the work is done by the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: node_hosts_info
short_description: Internal - find the inventory hosts of the nodes
version_added: 1.0.0
description:
  - Only the playbooks and roles of the collection call this module.
  - A host is that of a node if it has its name, with any domain and in any letter case, or its address.
  - If several hosts fit, or none, it connects to them, or to those of the group C(pve_nodes), and compares their
    certificates with the cluster's. So the inventory may have several clusters, and any names.
notes:
  - This is an action plugin. It runs on the controller, and needs no privileges in the cluster.
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes.info
  - pve.mobility.attributes
options:
  nodes:
    description: The nodes whose hosts are wanted. Defaults to all.
    type: list
    elements: str
  given:
    description: Hosts that are known already, by node.
    type: dict
    default: {}
  any_except:
    description: Find only one host, which answers as a node of the cluster, and is none of these nodes.
    type: list
    elements: str
  named:
    description:
      - Find the hosts whose shells can be asked. They are these, or for V(auto), those of the nodes.
      - A warning names each node whose host does not answer.
    type: list
    elements: str
    version_added: 1.3.0
seealso:
  - module: pve.mobility.node_identity_info
"""

EXAMPLES = r"""
- name: Find the host of a node
  pve.mobility.node_hosts_info:
    nodes: [pve1]
  register: found

- name: Make sure that it is the node
  pve.mobility.node_identity_info:
    node: pve1
  delegate_to: "{{ found.hosts.pve1 }}"
"""

RETURN = r"""
hosts:
  description: The host of each node. For a node that the inventory lacks, it is the node's name.
  returned: success, without O(any_except) and O(named)
  type: dict
  sample: {pve1: pve1.example.org}
host:
  description: The host that was found. If none answers, the first one that was tried, or else V(localhost).
  returned: success, with O(any_except)
  type: str
  sample: pve2.example.org
usable:
  description: The hosts to ask. Those in the group C(pve_nodes) may not have been tried.
  returned: success, with O(named)
  type: list
  elements: str
  sample: [pve1.example.org]
  version_added: 1.3.0
offline:
  description: Those of RV(usable) whose node is offline.
  returned: success, with O(named)
  type: list
  elements: str
  sample: [pve1.example.org]
  version_added: 1.10.0
outside:
  description: The host of each node that the role does not run for. Empty if it works on the whole cluster.
  returned: success, without O(any_except)
  type: dict
  sample: {pve1: pve1.example.org}
  version_added: 2.0.0
outside_limit:
  description: Those of them that C(--limit) leaves out. Empty if O(named) names hosts.
  returned: with RV(outside)
  type: dict
  sample: {pve1: pve1.example.org}
  version_added: 1.8.0
excused:
  description: The nodes of RV(outside) for whose state the role does not fail. C(GROUP[0]) in C(hosts) excuses none.
  returned: with RV(outside)
  type: list
  elements: str
  sample: [pve1]
  version_added: 2.1.0
excused_from_shared:
  description: Those that C(--limit) leaves out, or whose batch is still to come.
  returned: with RV(outside)
  type: list
  elements: str
  sample: [pve1]
  version_added: 2.1.0
batch:
  description: The nodes that the role runs for, if RV(outside) is not empty.
  returned: with RV(outside)
  type: list
  elements: str
  sample: [pve2]
  version_added: 1.8.0
failure:
  description: C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: node_unreachable}
"""
