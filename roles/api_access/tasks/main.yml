---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Choose the host that works for the cluster
  pve.mobility.role_turn: {role: api_access, step: choose}
  register: api_access_chosen

- name: Manage the account and its token
  ansible.builtin.include_tasks: manage.yml
  when: api_access_chosen.leads | default(false)

- name: Share the results with the other hosts
  ansible.builtin.include_tasks: ../../../playbooks/tasks/share_results.yml
  vars: {pve_role: api_access}
  when: not api_access_chosen.alone | default(true)

- name: Refuse a start in the middle of the role
  ansible.builtin.fail:
    msg: "Start the role at its first task, with --start-at-task 'pve.mobility.api_access : Choose the host that works for the cluster'."
  when: api_access_chosen is undefined
