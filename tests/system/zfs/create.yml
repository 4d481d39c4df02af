---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The shell parts of the role zfs_storage, on a host that has ZFS.
- name: Shell parts of the role
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Ask ZFS
      pve.mobility.zfs_info:
        snapshots: none
      register: before

    - name: Create a dataset that is missing
      ansible.builtin.include_role:
        name: pve.mobility.zfs_storage
        tasks_from: create.yml
      vars:
        zfs_storage_hosts: {localhost: localhost}
        zfs_storage_missing: {node: localhost, dataset: tank/deep/vm, argv: "{{ create_command }}"}

    - name: Ask again
      pve.mobility.zfs_info:
        snapshots: none
      register: after

    - name: Only that one is new, with its parent
      ansible.builtin.assert:
        that:
          - after.available
          - after.datasets | map(attribute='name') | difference(before.datasets | map(attribute='name')) | sort == created
          - after.pools | map(attribute='healthy') | unique | list == [true]
      vars:
        created: [tank/deep, tank/deep/vm]
