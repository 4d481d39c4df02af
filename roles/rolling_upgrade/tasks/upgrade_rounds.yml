---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Upgrade one round of nodes after the other
  ansible.builtin.include_tasks: "{{ rolling_upgrade_file }}"
  loop: "{{ [rolling_upgrade_round_file] * rolling_upgrade_planned.rounds }}"
  loop_control: {loop_var: rolling_upgrade_file, index_var: rolling_upgrade_number}
