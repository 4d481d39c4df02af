---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Upgrade the cluster
  block:
    - name: Resume an unfinished upgrade
      pve.mobility.upgrade_step: {step: resume}
      delegate_to: "{{ rolling_upgrade_shell }}"
      register: rolling_upgrade_resumed

    - name: Finish the nodes that are open, then those that are waiting
      ansible.builtin.include_tasks: "{{ rolling_upgrade_phase }}"
      loop: "{{ rolling_upgrade_phases | flatten }}"
      loop_control: {loop_var: rolling_upgrade_phase, extended: true}
  always:
    - name: End this run, and write the reports
      pve.mobility.upgrade_step: {step: close, began: "{{ rolling_upgrade_run.began }}"}
      delegate_to: "{{ rolling_upgrade_shell }}"
      register: rolling_upgrade_reported
