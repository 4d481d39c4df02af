#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The order of nodes and every move of an upgrade; the work is done by the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: upgrade_plan
short_description: Plan a rolling upgrade with the order of nodes and every migration
version_added: 1.0.0
description:
  - Plans in which order to drain, upgrade and reboot the nodes of a cluster, and where each guest goes meanwhile. It
    uses one cluster snapshot and changes nothing.
  - Guests only migrate to the same or a newer release, and as rarely as possible. Guests with replicas migrate to
    those, so that only the changes are sent. HA rules are always respected. The HA master and the node whose API is in
    use come last among nodes of the same release.
  - Every migration passes the checks of M(pve.mobility.preflight) for the state that the cluster will have then. A
    simulation of the whole plan makes sure that memory and storage are always sufficient, also while a guest is on both
    nodes during its migration.
  - Next to the planned number of migrations, bytes and times, the result shows the lowest values possible.
  - The same cluster snapshot always gives the same plan.
notes:
  - This is an action plugin, which runs on the controller.
  - "Privileges: C(Sys.Audit) on C(/) and C(/nodes), C(VM.Audit) on C(/vms), C(Datastore.Audit) on C(/storage),
    C(SDN.Audit) on C(/sdn/zones), C(Mapping.Audit) on C(/mapping). All of them are required."
  - With read-only privileges, the API does not show available package upgrades. Use O(goal) and O(needs) to provide
    that information.
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes
  - pve.mobility.options.facts
  - pve.mobility.options.judging
  - pve.mobility.options.report
  - pve.mobility.policy
  - pve.mobility.policy.placement
attributes:
  check_mode:
    details:
      - Writes O(report), but not O(dest).
  diff_mode:
    details:
      - Shows how the plan in O(dest) changes.
options:
  nodes:
    description: The only nodes to upgrade. Defaults to all that need it.
    type: list
    aliases: [node]
    elements: str
  needs:
    description:
      - What each node needs, with C(upgrade), C(reboot) (both default to V(true)) and C(why). A node that needs neither
        is left alone. A node that does not need a reboot is upgraded in place, and its guests stay.
      - C(restart_for), C(old_vms), C(target_version) and C(qemu) are results of M(pve.mobility.node_packages). The VMs
        in C(old_vms) of a node that does not reboot migrate after the last node, in a step that has C(renews).
    type: dict
    default: {}
  goal:
    description:
      - Target version of pve-manager, such as V(9.2.11). Nodes that already run it are left alone.
      - Without O(goal) and O(needs), all nodes are upgraded. If the cluster has several versions, its newest nodes are
        left alone.
    type: str
  order:
    description: Nodes to upgrade first, in this order.
    type: list
    elements: str
    default: []
  last:
    description: Nodes to upgrade last. One comes earlier if it needs no reboot, or other nodes' guests need it.
    type: list
    elements: str
    default: []
  to:
    description: The only nodes that guests may go to.
    type: list
    aliases: [target, targets]
    elements: str
  pinned:
    description:
      - What to do with running guests that cannot migrate. V(fail) reports them as problems of the plan, V(stop) shuts
        them down while their node is upgraded, V(skip) leaves out their node.
      - V(auto), since 1.4.0, gives each the way with the least downtime. See
        R(Make your guests movable,ansible_collections.pve.mobility.docsite.movable).
    type: str
    choices: [fail, auto, stop, skip]
    default: fail
  stay:
    description:
      - Guests that go down with their node instead of migrating, such as V(301), V(k8s-*) or V(tags=k8s). That needs
        no O(pinned).
    type: list
    elements: str
    version_added: 1.5.0
  relax_ha_rules:
    description: If a negative affinity rule leaves no node for a guest, plan that two of its guests share a node
      while a node is upgraded.
    type: bool
    default: false
    version_added: 1.2.0
  homing:
    description: Whether guests migrate back to their original node. V(never), at the V(end), or after V(each) node.
    type: str
    choices: [never, end, each]
    default: never
  stopped:
    description: Whether to migrate stopped guests too.
    type: bool
    default: false
  parallel_nodes:
    description:
      - Maximum number of nodes that are upgraded at the same time, or V(auto), with which rounds grow with the number
        of finished nodes. The first round is one node.
      - Nodes share a round only if a vote is left to spare, Ceph can do without them, the other nodes can take their
        guests within HA rules and headroom, and a copy of each replicated guest and one API host stay. With O(facts),
        the only known API host is the node that provided the cluster snapshot.
    type: str
    default: "1"
  restart_seconds:
    description: Estimated seconds to upgrade and reboot a node.
    type: float
    default: 600
  install_seconds:
    description: Estimated seconds to upgrade a node in place.
    type: float
    default: 180
  fail_on:
    description: Whether the task fails if the plan has problems.
    type: str
    choices: [problems, never]
    default: problems
  dest:
    description:
      - JSON file for the plan on the controller, for use with M(pve.mobility.drain).
    type: path
seealso:
  - module: pve.mobility.drain
  - module: pve.mobility.preflight
"""

EXAMPLES = r"""
- name: Create and save a plan
  pve.mobility.upgrade_plan:
    goal: 9.2.11
    dest: upgrade.json
    report: upgrade.html

- name: Leave out nodes with guests that cannot migrate, and migrate all guests back at the end
  pve.mobility.upgrade_plan:
    pinned: skip
    homing: end
    dest: upgrade.json

- name: Plan from a saved cluster snapshot; one node is done, another needs no reboot
  pve.mobility.upgrade_plan:
    facts: "{{ snapshot }}"
    needs:
      pve1: {upgrade: false, reboot: false, why: it was done by hand}
      pve4: {reboot: false}
    fail_on: never
  register: upgrade

- name: Compare the plan with the minimum number of migrations
  ansible.builtin.debug:
    msg: "{{ upgrade.summary.moves }} moves, at least {{ upgrade.summary.moves_at_least }}"
"""

RETURN = r"""
ok:
  description: Whether the plan can be carried out.
  returned: always
  type: bool
  sample: true
title:
  description: What is planned.
  returned: always
  type: str
  sample: Rolling upgrade of 5 nodes from 9.1.4 to 9.2.11
problems:
  description: Why the plan cannot be carried out.
  returned: always
  type: list
  elements: str
  sample: []
summary:
  description: Key figures of the plan. C(blind_bytes) is what the same migrations would send without replicas.
  returned: always
  type: dict
  sample: {nodes: 5, rounds: 5, moves: 212, moves_at_least: 208, bytes: 341449900032, seconds: 6600.0, fits: true}
plan:
  description: The plan. Times are in seconds from its start, memory and disks in bytes.
  returned: success
  type: dict
  contains:
    version: {description: Version of its format., type: int, sample: 4}
    fingerprint: {description: Identifies the cluster state., type: str, sample: 3f2a9c0d11e8b7a4}
    nodes: {description: The nodes in order., type: list, elements: str, sample: [pve4, pve2]}
    steps:
      description: The steps in order, each with its C(moves), its C(round), and in C(limited_by) why that is no larger.
      type: list
      elements: dict
      sample: []
    moves: {description: "All moves, with other targets to try.", type: list, elements: dict, sample: []}
    stays: {description: "Guests that do not move, and why.", type: list, elements: dict, sample: []}
    left: {description: "Nodes that are left alone, and why.", type: list, elements: dict, sample: []}
    bounds: {description: The lowest values possible., type: dict, sample: {moves: 208, bytes: 300000000000, seconds:
      360}}
    proof: {description: "Peak memory and storage use of each step, and its limit.", type: dict, sample: {}}
dest:
  description: O(dest).
  returned: when O(dest) is given
  type: str
  sample: upgrade.json
report:
  description: O(report).
  returned: when O(report) is given
  type: str
  sample: upgrade.html
failure:
  description:
    - Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
    - If something could not be read, one of C(privileges) on C(path) is missing.
  returned: failure
  type: dict
  sample: {kind: permission, path: /vms, privileges: [VM.Audit]}
"""
