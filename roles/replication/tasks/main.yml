---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Choose the host that works for the cluster
  pve.mobility.role_turn: {role: replication, step: choose}
  register: replication_chosen

- name: Apply the replication policy
  ansible.builtin.include_tasks: apply.yml
  when: replication_chosen.leads | default(false)

- name: Share the results with the other hosts
  ansible.builtin.include_tasks: ../../../playbooks/tasks/share_results.yml
  vars: {pve_role: replication}
  when: not replication_chosen.alone | default(true)

- name: Refuse a start in the middle of the role
  ansible.builtin.fail:
    msg: "Start the role at its first task, with --start-at-task 'pve.mobility.replication : Choose the host that works for the cluster'."
  when: replication_chosen is undefined
