---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The moves for rolling_upgrade_purpose, if there are tasks to run around them. Otherwise end_round and complete do them.
- name: Plan the migrations that drain no node
  pve.mobility.upgrade_step: {step: plan_moves, purpose: "{{ rolling_upgrade_purpose }}"}
  delegate_to: "{{ rolling_upgrade_shell }}"
  register: rolling_upgrade_batches

- name: Migrate the guests of one node after the other
  ansible.builtin.include_tasks: upgrade_batch.yml
  loop: "{{ rolling_upgrade_batches.steps | default([]) }}"
  # Without extended, Ansible merges the lists of several clusters, and can change their order.
  loop_control: {loop_var: rolling_upgrade_step, extended: true, label: "{{ rolling_upgrade_node }}"}
