---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Look, create what is missing, repair, look again, report.
- name: Make sure that the plan can be written
  ansible.builtin.assert:
    that: zfs_storage_plan | expanduser | realpath | dirname is directory
    fail_msg: "The folder of the plan {{ zfs_storage_plan | expanduser | realpath }} does not exist: create it, or choose another path."
    quiet: true

- name: Find the hosts of the nodes
  pve.mobility.node_hosts_info:
    named: "{{ zfs_storage_nodes }}"
  register: zfs_storage_inventory
  # The next task that needs the API says what is wrong with it.
  failed_when: false

- name: Make sure that no disk moves on a node that the limit leaves out
  ansible.builtin.assert:
    that: not (zfs_storage_move_disks | bool and zfs_storage_outside)
    fail_msg: >-
      zfs_storage_move_disks works on the whole cluster, but --limit leaves out {{ zfs_storage_outside | join(', ') }}.
      Leave out --limit, or zfs_storage_move_disks.
    quiet: true

- name: Identify the nodes of the hosts
  pve.mobility.node_identity_info:
  delegate_to: "{{ item }}"
  loop: "{{ zfs_storage_usable }}"
  register: zfs_storage_identities
  failed_when: false

- name: Make sure that all of them are nodes of this cluster
  ansible.builtin.assert:
    that: zfs_storage_identities.results | selectattr('failure', 'defined') | length == 0
    fail_msg: >-
      {{ zfs_storage_identities.results | selectattr('failure', 'defined') | map(attribute='msg') | join(' ') }}
      To use only the API, set zfs_storage_nodes to an empty list.
    quiet: true

- name: Read ZFS facts from the nodes
  pve.mobility.zfs_info:
    snapshots: none
  delegate_to: "{{ item }}"
  loop: "{{ zfs_storage_usable }}"
  register: zfs_storage_shell

- name: Compare the cluster with the standard
  pve.mobility.zfs_storage_info:
    storages: "{{ zfs_storage_standard }}"
    node_facts: &facts "{{ dict(zfs_storage_identities.results | map(attribute='node') | zip(zfs_storage_shell.results)) }}"
    assume_created: "{{ zfs_storage_create_datasets }}"
    dataset_properties: "{{ zfs_storage_dataset_properties }}"
    capacity_warn: "{{ zfs_storage_capacity_warn }}"
    recent: "{{ zfs_storage_recent }}"
  register: zfs_storage_found

- name: Create missing datasets
  ansible.builtin.include_tasks: create.yml
  loop: "{{ zfs_storage_found.commands }}"
  loop_control:
    loop_var: zfs_storage_missing
    label: "{{ zfs_storage_missing.dataset }} on {{ zfs_storage_missing.node }}"
  vars:
    zfs_storage_hosts: "{{ zfs_storage_identities.results | items2dict('node', 'item') }}"

- name: Create or repair the definitions of storages
  pve.mobility.zfs_storage:
    storage: "{{ item.storage }}"
    pool: "{{ item.pool }}"
    content: "{{ item.content | default(omit) }}"
    nodes: "{{ item.nodes | default(omit) }}"
    sparse: "{{ item.sparse | default(omit) }}"
    blocksize: "{{ item.blocksize | default(omit) }}"
    mountpoint: "{{ item.mountpoint | default(omit) }}"
    bwlimit: "{{ item.bwlimit | default(omit) }}"
    disable: "{{ item.disable | default(omit) }}"
    # With --check, datasets that would have been created are still missing.
    accept: &accept "{{ zfs_storage_accept + (['dataset-missing'] if ansible_check_mode and zfs_storage_found.commands else []) }}"
  loop: "{{ zfs_storage_found.repairs }}"
  loop_control:
    label: "{{ item.storage }}"
  register: zfs_storage_repaired
  when: zfs_storage_repair | bool and not zfs_storage_move_disks | bool

- name: Define the storages, and move the disks to them
  ansible.builtin.include_tasks: move.yml
  vars:
    zfs_storage_facts: *facts
    zfs_storage_accepted: *accept
  when:
    - zfs_storage_move_disks | bool
    # A play with ignore_errors gets this far. If the hosts are unknown, any limit may leave out a node.
    - zfs_storage_inventory.outside_limit | default(ansible_limit | default('')) | length == 0

- name: Check what is left
  pve.mobility.zfs_storage_info:
    storages: "{{ zfs_storage_standard }}"
    node_facts: *facts
    capacity_warn: "{{ zfs_storage_capacity_warn }}"
    recent: "{{ zfs_storage_recent }}"
  register: zfs_storage_left
  when:
    - zfs_storage_repaired is changed or zfs_storage_move_disks | bool or zfs_storage_found.commands | length > 0
    - not ansible_check_mode

- name: Set the result
  ansible.builtin.set_fact:
    zfs_storage_result: "{{ zfs_storage_found if zfs_storage_left is skipped else zfs_storage_left }}"

- name: Write the plan of what has to be moved
  ansible.builtin.copy:
    content: "{{ zfs_storage_to_move | to_nice_json(sort_keys=true) }}\n"
    dest: "{{ zfs_storage_plan | expanduser | realpath }}"
    mode: "0644"
  delegate_to: localhost
  vars: {ansible_become: false}
  # It is a report, which differs after each move.
  changed_when: false
  when: zfs_storage_plan | length > 0

- name: Show what is left
  pve.mobility.role_output:
    text: "{{ lookup('ansible.builtin.template', 'report.txt.j2') }}"

- name: Make sure that the cluster meets the standard
  ansible.builtin.assert:
    that: zfs_storage_bad | length == 0
    fail_msg: >-
      The cluster does not meet the standard: {{ zfs_storage_bad[:3] | map(attribute='message') | join('; ') }}.
      All findings and their remedies are shown above.
    quiet: true
  vars:
    zfs_storage_bad: "{{ zfs_storage_own_findings | pve.mobility.failing(zfs_storage_fail_on, zfs_storage_accept + zfs_storage_repairable) }}"
    zfs_storage_own_findings: "{{ zfs_storage_findings | reject('in', zfs_storage_of_others) }}"
    zfs_storage_of_others: "{{ zfs_storage_findings | selectattr('node', 'defined') | selectattr('node', 'in', zfs_storage_outside) }}"
    # With --check, what the role repairs is still there.
    zfs_storage_repairable: "{{ (zfs_storage_definitions + zfs_storage_ids) if ansible_check_mode else [] }}"
    zfs_storage_definitions: "{{ ['storage-drift', 'storage-undefined'] if zfs_storage_repair | bool or zfs_storage_move_disks | bool else [] }}"
    zfs_storage_ids: "{{ ['storage-twice', 'storage-per-node', 'disks-not-standard'] if zfs_storage_move_disks | bool else [] }}"
