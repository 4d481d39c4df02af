---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Storage IDs change as in the playbook apply. What is then left on other datasets is copied.
- name: Warn of storages that are emptied although the standard does not name them
  pve.mobility.role_output:
    text: >-
      zfs_storage_move_disks empties {{ zfs_storage_found.unlisted.storages | join(', ') }}, which zfs_storage_standard
      does not name. To keep the disks on a storage, add it to the standard. To empty and remove it, list it there
      with state: absent and move_to.
    deprecation: true
  when: zfs_storage_found.unlisted.storages != []

# This defines the storages of the standard, and removes other IDs of their datasets. A guest only gets a new ID while it is off:
# with zfs_storage_allow_stop, it is shut down and started again.
- name: Give each dataset its one storage ID
  pve.mobility.apply:
    wanted:
      zfs_storage_standard: "{{ zfs_storage_standard }}"
      zfs_storage_accept: "{{ zfs_storage_accepted }}"
    allow: "{{ ['moves', 'removals'] + (['stops'] if zfs_storage_allow_stop | bool else []) }}"
    timeout: "0"
  register: zfs_storage_applied
  # Steps that were not allowed are named below, with the variable of this role.
  failed_when: zfs_storage_applied is failed and 'steps' not in zfs_storage_applied.failure | default({})

- name: Make sure that all steps were taken
  ansible.builtin.assert:
    that: zfs_storage_stuck | length == 0
    fail_msg: "{{ lookup('ansible.builtin.template', 'stuck.txt.j2') | trim }}"
    quiet: true
  vars:
    zfs_storage_steps: "{{ (zfs_storage_applied.failure | default(zfs_storage_applied)).steps }}"
    zfs_storage_stuck: "{{ zfs_storage_steps | rejectattr('state', 'in', ['planned', 'done']) }}"

- name: Make sure that all guests are well
  ansible.builtin.assert:
    that: zfs_storage_applied.failure.kind | default('') != 'task_failed'
    fail_msg: "{{ zfs_storage_applied.msg | default('') }}"
    quiet: true

- name: Find the disks on other datasets
  pve.mobility.zfs_storage_info:
    storages: "{{ zfs_storage_standard }}"
    node_facts: "{{ zfs_storage_facts }}"
    assume_created: "{{ zfs_storage_create_datasets | bool and zfs_storage_check_mode }}"
    recent: 0
  register: zfs_storage_elsewhere

- name: Make sure that guests may be shut down for that
  ansible.builtin.assert:
    that: zfs_storage_allow_stop | bool or zfs_storage_stopping | length == 0
    fail_msg: >-
      To move their disks, these guests have to be shut down and started again: {{ zfs_storage_stopping | join(', ') }}.
      To allow that, set zfs_storage_allow_stop: true.
    quiet: true
  vars:
    zfs_storage_stopping: "{{ zfs_storage_elsewhere.by_guest | selectattr('stop') | map(attribute='name') | unique }}"

- name: Copy the disks, and delete their sources
  pve.mobility.move_disk:
    guest: "{{ zfs_storage_move.guest }}"
    disk: "{{ zfs_storage_move.disks }}"
    storage: "{{ zfs_storage_move.storage }}"
    delete: "{{ zfs_storage_move.delete }}"
    allow_stop: "{{ zfs_storage_move.stop }}"
    accept: "{{ zfs_storage_accept_list | intersect(['zfs-snapshots-lost']) }}"
    timeout: "0"
  loop: "{{ zfs_storage_elsewhere.by_guest }}"
  loop_control:
    loop_var: zfs_storage_move
    label: "{{ zfs_storage_move.guest }} {{ zfs_storage_move.name }}"
  # With --check, the target may not be defined yet. The report lists these disks.
  when: not zfs_storage_check_mode

- name: Say that disks would move
  pve.mobility.role_output:
    text: "Disks of these guests would move: {{ zfs_storage_elsewhere.by_guest | map(attribute='guest') | unique | join(', ') }}"
  changed_when: true
  when: zfs_storage_check_mode and zfs_storage_elsewhere.by_guest | length > 0
