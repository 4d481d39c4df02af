---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The moves after the last node, between the hooks. Those for one purpose are made before the next is planned.
- name: Find the migrations and hooks that are due after the last node
  pve.mobility.upgrade_step:
    step: "{{ 'plan_moves' if item in rolling_upgrade_purposes else item }}"
    purpose: "{{ item if item in rolling_upgrade_purposes else omit }}"
  delegate_to: "{{ rolling_upgrade_shell }}"
  loop: "{{ rolling_upgrade_purposes + (['find_owed'] if 'after_drain' in rolling_upgrade_run.hooks else []) }}"
  loop_control:
    break_when: rolling_upgrade_asked_moves is failed or rolling_upgrade_asked_moves.steps != []
  register: rolling_upgrade_asked_moves

- name: Migrate these guests, and run their hooks
  ansible.builtin.include_tasks: upgrade_due_moves.yml
  when: rolling_upgrade_asked_moves.results[-1].steps != []
