---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Run pve8to9 on the nodes whose packages were not checked
  pve.mobility.upgrade_step: {step: checklist, node: "{{ item }}", needs: "{{ rolling_upgrade_found }}"}
  delegate_to: "{{ rolling_upgrade_inventory.hosts[item] | default(item) }}"
  loop: "{{ rolling_upgrade_run.waiting }}"
  when: item in rolling_upgrade_needs or rolling_upgrade_find_needs != 'find_needs.yml'
