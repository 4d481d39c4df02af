---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The usual restart, for the user's own tasks (rolling_upgrade_restart) to include.
- name: Reboot the node
  pve.mobility.node_restart:
    node: "{{ rolling_upgrade_node }}"
  delegate_to: "{{ rolling_upgrade_host }}"
