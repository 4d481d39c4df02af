---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Catches up on after_drain for guests that an earlier run has moved, or that did not run when it was their turn.
- name: Find the guests that wait for the hook
  pve.mobility.upgrade_step: {step: find_owed}
  register: rolling_upgrade_owed

- name: Run the hook after_drain
  ansible.builtin.include_tasks: upgrade_hook.yml
  vars: {rolling_upgrade_hook: after_drain}
  loop: "{{ rolling_upgrade_owed.steps }}"
  loop_control: {loop_var: rolling_upgrade_step, label: "{{ rolling_upgrade_node }}"}
