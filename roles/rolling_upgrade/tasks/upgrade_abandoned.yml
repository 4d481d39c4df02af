---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Give the upgrade up
  block:
    - name: Give the upgrade up, and return the healthy nodes to service
      pve.mobility.upgrade_step: {step: abandon}
      delegate_to: "{{ rolling_upgrade_shell }}"
      register: rolling_upgrade_abandoned
  always:
    - name: Run the hook after_drain for the guests that run again
      ansible.builtin.include_tasks: own_tasks.yml
      vars:
        pve_tasks: "{{ rolling_upgrade_run.files.after_drain }}"
        pve_node: "{{ rolling_upgrade_node }}"
        pve_guests: "{{ rolling_upgrade_step.guests }}"
      loop: "{{ rolling_upgrade_abandoned.steps | default([]) }}"
      loop_control: {loop_var: rolling_upgrade_step, label: "{{ rolling_upgrade_node }}"}
