---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Choose the host that works for the cluster
  pve.mobility.role_turn: {role: drain_node, step: choose}
  register: drain_node_chosen

- name: Take the node out of service
  ansible.builtin.include_tasks: drain.yml
  when: drain_node_chosen.leads | default(false)

- name: Share the results with the other hosts
  ansible.builtin.include_tasks: ../../../playbooks/tasks/share_results.yml
  vars: {pve_role: drain_node}
  when: not drain_node_chosen.alone | default(true)
