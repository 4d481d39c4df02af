---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Runs the user's file of tasks rolling_upgrade_hook for rolling_upgrade_node.
- name: Take the steps up to the hook, and check that it is its turn
  ansible.builtin.import_tasks: upgrade_steps.yml
  vars:
    rolling_upgrade_last_calls:
      - {step: allow_hook, node: "{{ rolling_upgrade_node }}", hook: "{{ rolling_upgrade_hook }}"}

- name: Run the hook
  when: rolling_upgrade_turn.due
  block:
    - name: Run the hook for {{ rolling_upgrade_node }}
      ansible.builtin.include_tasks:
        file: "{{ rolling_upgrade_hook_file }}"
        apply: {ignore_unreachable: false}
      loop: "{{ rolling_upgrade_hook_files | flatten }}"
      loop_control: {loop_var: rolling_upgrade_hook_file, extended: true, label: "{{ rolling_upgrade_hook }}"}
      vars:
        pve_tasks: "{{ lookup('ansible.builtin.vars', 'rolling_upgrade_' ~ rolling_upgrade_hook) }}"
        pve_node: "{{ rolling_upgrade_node }}"
        pve_guests: "{{ rolling_upgrade_turn.guests | default([]) }}"
  rescue:
    - name: Record the failure
      pve.mobility.upgrade_step:
        step: fail_hook
        node: "{{ rolling_upgrade_node }}"
        hook: "{{ rolling_upgrade_hook }}"
        why: "{{ ansible_failed_result.msg | default('see above', true) | string | trim }}"
