---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# From now on the address of the node leads to another machine.
- name: Give the address to another machine
  ansible.builtin.add_host:
    name: "{{ rolling_upgrade_node }}"
    ansible_ssh_executable: "{{ other_machine }}"
  changed_when: false
