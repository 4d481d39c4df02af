---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Take the next steps of the nodes
  pve.mobility.upgrade_step:
    step: "{{ item.step }}"
    node: "{{ item.node or omit }}"
    hook: "{{ item.hook | default(omit) }}"
    began: "{{ rolling_upgrade_run.began }}"
  delegate_to: "{{ rolling_upgrade_inventory.hosts[item.node] | default(item.node) or rolling_upgrade_shell }}"
  loop: "{{ rolling_upgrade_part.calls | default([]) + rolling_upgrade_last_calls | default([]) }}"
  loop_control:
    label: "{{ [item.step, item.node] | select | join(' ') }}"
    break_when: rolling_upgrade_taken is failed
  register: rolling_upgrade_taken
