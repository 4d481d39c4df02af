---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The moves after the last node, between the hooks. Those for one purpose are made before the next is planned.
- name: Plan the migrations after the last node
  pve.mobility.upgrade_step: {step: plan_moves, purpose: "{{ item }}"}
  delegate_to: "{{ rolling_upgrade_shell }}"
  loop: "{{ rolling_upgrade_purposes }}"
  loop_control:
    break_when: rolling_upgrade_asked_moves is failed or rolling_upgrade_asked_moves.steps != []
  register: rolling_upgrade_asked_moves

- name: Migrate the guests of one node after the other
  ansible.builtin.include_tasks: upgrade_batch.yml
  loop: "{{ rolling_upgrade_asked_moves.results[-1].steps }}"
  loop_control: {loop_var: rolling_upgrade_step, label: "{{ rolling_upgrade_node }}"}

- name: Plan and make the other migrations
  ansible.builtin.include_tasks: upgrade_moves.yml
  loop: "{{ rolling_upgrade_purposes[rolling_upgrade_asked_moves.results | length :] }}"
  loop_control: {loop_var: rolling_upgrade_purpose}
