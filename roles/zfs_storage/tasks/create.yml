---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A dataset that is missing in a pool that exists.
- name: Create the dataset
  ansible.builtin.command:
    argv: "{{ zfs_storage_missing.argv }}"
  delegate_to: "{{ zfs_storage_hosts[zfs_storage_missing.node] }}"
  changed_when: true

- name: Show the dataset that would be created
  pve.mobility.role_output:
    text: "{{ zfs_storage_missing.dataset }} on {{ zfs_storage_missing.node }}"
  changed_when: true
  when: zfs_storage_check_mode
