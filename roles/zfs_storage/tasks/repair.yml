---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Changes storage.cfg. It moves no disk, and removes no storage.
- name: Create or repair the definitions of storages
  pve.mobility.zfs_storage:
    storage: "{{ zfs_storage_definition.storage }}"
    pool: "{{ zfs_storage_definition.pool }}"
    content: "{{ zfs_storage_definition.content | default(omit) }}"
    nodes: "{{ zfs_storage_definition.nodes | default(omit) }}"
    sparse: "{{ zfs_storage_definition.sparse | default(omit) }}"
    blocksize: "{{ zfs_storage_definition.blocksize | default(omit) }}"
    mountpoint: "{{ zfs_storage_definition.mountpoint | default(omit) }}"
    bwlimit: "{{ zfs_storage_definition.bwlimit | default(omit) }}"
    disable: "{{ zfs_storage_definition.disable | default(omit) }}"
    accept: "{{ zfs_storage_accepted }}"
  loop: "{{ zfs_storage_found.repairs }}"
  loop_control:
    loop_var: zfs_storage_definition
    label: "{{ zfs_storage_definition.storage }}"
  register: zfs_storage_repaired
  when: zfs_storage_defines
