---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Plan, and ask for confirmation
  pve.mobility.upgrade_step: {step: plan, needs: "{{ rolling_upgrade_found }}", began: "{{ rolling_upgrade_run.began }}"}
  delegate_to: "{{ rolling_upgrade_shell }}"
  register: rolling_upgrade_planned

- name: Carry out the plan
  ansible.builtin.include_tasks: "{{ rolling_upgrade_stage }}"
  loop: "{{ rolling_upgrade_stages | flatten }}"
  loop_control: {loop_var: rolling_upgrade_stage, extended: true}
