---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Make sure that the hosts are the nodes
  pve.mobility.node_identity_info: {node: "{{ item }}"}
  delegate_to: "{{ rolling_upgrade_inventory.hosts[item] | default(item) }}"
  loop: "{{ rolling_upgrade_run.waiting | select('in', rolling_upgrade_needs) }}"
