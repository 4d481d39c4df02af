---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Refuse a start in the middle of the role
  ansible.builtin.fail:
    msg: "Start the role at its first task, with --start-at-task 'pve.mobility.rolling_upgrade : Choose the host that works for the cluster'."
  when: rolling_upgrade_chosen is undefined

- name: Summary
  pve.mobility.upgrade_step: {step: result}
  register: rolling_upgrade_result
  when: rolling_upgrade_chosen is defined
