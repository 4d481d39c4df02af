---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Choose the host that works for the cluster
  pve.mobility.role_turn: {role: drain_storage, step: choose}
  register: drain_storage_chosen

- name: Move the disks off the storage
  ansible.builtin.include_tasks: empty.yml
  when: drain_storage_chosen.leads | default(false)

- name: Share the results with the other hosts
  ansible.builtin.include_tasks: ../../../playbooks/tasks/share_results.yml
  vars: {pve_role: drain_storage}
  when: not drain_storage_chosen.alone | default(true)

- name: Refuse a start in the middle of the role
  ansible.builtin.fail:
    msg: "Start the role at its first task, with --start-at-task 'pve.mobility.drain_storage : Choose the host that works for the cluster'."
  when: drain_storage_chosen is undefined
