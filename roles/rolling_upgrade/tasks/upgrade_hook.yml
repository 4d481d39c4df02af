---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Runs the user's hook rolling_upgrade_hook for rolling_upgrade_node.
- name: Check that the hook is due
  pve.mobility.upgrade_step:
    step: allow_hook
    node: "{{ rolling_upgrade_node }}"
    hook: "{{ rolling_upgrade_hook }}"
    began: "{{ rolling_upgrade_run.began }}"
  delegate_to: "{{ rolling_upgrade_host }}"
  register: rolling_upgrade_turn

- name: Run the hook
  when: rolling_upgrade_turn.due
  block:
    - name: Run the hook for {{ rolling_upgrade_node }}
      ansible.builtin.include_tasks: own_tasks.yml
      vars: &for_hook
        pve_tasks: "{{ rolling_upgrade_run.files[rolling_upgrade_hook] }}"
        pve_node: "{{ rolling_upgrade_node }}"
        pve_guests: "{{ rolling_upgrade_turn.guests | default([]) }}"

    - name: Record that the hook after_drain has run
      pve.mobility.upgrade_step: {step: end_hook, node: "{{ rolling_upgrade_node }}"}
      when: rolling_upgrade_hook == 'after_drain'

    - name: Switch the package sources from Proxmox VE 8 to 9, after the hook install
      pve.mobility.upgrade_step: {step: switch_sources, node: "{{ rolling_upgrade_node }}"}
      delegate_to: "{{ rolling_upgrade_host }}"
      register: rolling_upgrade_switched
      when: rolling_upgrade_hook == 'install' and rolling_upgrade_leaps

    - name: Run the hook install again, for Proxmox VE 9
      ansible.builtin.include_tasks: own_tasks.yml
      vars: *for_hook
      when: rolling_upgrade_switched.due | default(false)
  rescue:
    - name: Record the failure
      pve.mobility.upgrade_step:
        step: fail_hook
        node: "{{ rolling_upgrade_node }}"
        hook: "{{ rolling_upgrade_hook }}"
        why: "{{ ansible_failed_result.msg | default('see above', true) | string | trim }}"
