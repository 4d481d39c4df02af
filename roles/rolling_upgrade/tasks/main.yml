---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Ansible prints every task that it skips. So this role includes the files that are due, as vars/main.yml lists them.
# Such loops are extended: otherwise Ansible merges the lists of several clusters, and can change their order.
# Paths only use the loop variable, because import_tasks in an included file cannot read registered variables.
- name: Work once for each cluster
  ansible.builtin.include_tasks: "{{ rolling_upgrade_entry }}"
  loop: "{{ ['upgrade.yml', 'upgrade_result.yml'] if ansible_play_batch | length == 1 else ['upgrade_hosts.yml'] }}"
  loop_control: {loop_var: rolling_upgrade_entry}
