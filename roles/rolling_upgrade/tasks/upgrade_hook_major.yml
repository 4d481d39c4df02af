---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Switch the package sources to Proxmox VE 9
  pve.mobility.upgrade_step: {step: switch_sources, node: "{{ rolling_upgrade_node }}"}
  delegate_to: "{{ rolling_upgrade_host }}"
  register: rolling_upgrade_switched

- name: Install Proxmox VE 9 with the hook
  ansible.builtin.include_tasks: own_tasks.yml
  when: rolling_upgrade_switched.due
