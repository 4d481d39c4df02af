---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Changes nothing. What a node that is off would refuse later is refused here, before the first write.
- name: Make sure that the standard does not need a node that is off
  ansible.builtin.assert:
    that: zfs_storage_needed | length == 0
    fail_msg: >-
      {% for finding in zfs_storage_needed[:3] %}{{ finding.message }} ({{ finding.id }}); {{ finding.remedy }}. {% endfor -%}
      Nothing was changed.
    quiet: true
  vars:
    zfs_storage_of_offline: "{{ zfs_storage_found.findings | selectattr('node', 'defined') | selectattr('node', 'in', zfs_storage_found.offline) }}"
    zfs_storage_needed: "{{ zfs_storage_of_offline | pve.mobility.failing_standard(**zfs_storage_criteria) }}"

- name: Try the changes in check mode
  check_mode: true
  vars: {zfs_storage_check_mode: true}
  when: not zfs_storage_chosen.check_mode
  block:
    - name: Try to define the storages
      ansible.builtin.include_tasks: repair.yml

    - name: Try to move the disks
      ansible.builtin.include_tasks: move.yml
      when: zfs_storage_move_disks | bool and zfs_storage_found.commands == []

    # Check mode creates no dataset, so it would refuse each move to a new one.
    - name: Try only to define the storages, if the disks need new datasets
      ansible.builtin.include_tasks: repair.yml
      vars:
        zfs_storage_defines: true
        # The moves would remove the second ID of a dataset.
        zfs_storage_accepted: "{{ zfs_storage_accept_list + ['dataset-missing', 'storage-twice'] }}"
      when: zfs_storage_move_disks | bool and zfs_storage_found.commands != []
