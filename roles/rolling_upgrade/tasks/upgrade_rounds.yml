---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Upgrade one round of nodes after the other
  ansible.builtin.include_tasks: "{{ rolling_upgrade_round_file }}"
  loop: "{{ range(rolling_upgrade_planned.rounds) | list }}"
  loop_control: {loop_var: rolling_upgrade_number}
