---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Look, create what is missing, look again, repair, look again, report. Each look is the same module.
- name: Make sure that the plan can be written
  ansible.builtin.assert:
    that: zfs_storage_plan | expanduser | realpath | dirname is directory
    fail_msg: "The folder of the plan {{ zfs_storage_plan | expanduser | realpath }} does not exist: create it, or choose another path."
    quiet: true

- name: Identify the nodes of the hosts
  pve.mobility.node_identity:
  delegate_to: "{{ item }}"
  loop: "{{ zfs_storage_nodes }}"
  register: zfs_storage_identities
  failed_when: false

- name: Make sure that all of them are nodes of this cluster
  ansible.builtin.assert:
    that: zfs_storage_identities.results | selectattr('failure', 'defined') | length == 0
    fail_msg: >-
      {{ zfs_storage_identities.results | selectattr('failure', 'defined') | map(attribute='msg') | join(' ') }}
      To use only the API, set zfs_storage_nodes to an empty list. Nothing was changed.
    quiet: true

- name: Read ZFS facts from the nodes
  pve.mobility.zfs_info:
    snapshots: none
  delegate_to: "{{ item }}"
  loop: "{{ zfs_storage_nodes }}"
  register: zfs_storage_shell

- name: Compare the cluster with the standard
  pve.mobility.zfs_storage_info: &look
    storages: "{{ zfs_storage_standard }}"
    node_facts: "{{ zfs_storage_facts }}"
    capacity_warn: "{{ zfs_storage_capacity_warn }}"
    recent: "{{ zfs_storage_recent }}"
  vars: &facts
    zfs_storage_facts: >-
      {{ dict(zfs_storage_identities.results | map(attribute='node') | zip(zfs_storage_shell.results)) }}
  register: zfs_storage_found

- name: Create missing datasets
  ansible.builtin.include_tasks: create.yml
  loop: "{{ zfs_storage_found.create }}"
  loop_control:
    loop_var: zfs_storage_missing
    label: "{{ zfs_storage_missing.dataset }} on {{ zfs_storage_missing.node }}"
  vars:
    zfs_storage_hosts: "{{ dict(zfs_storage_identities.results | map(attribute='node') | zip(zfs_storage_nodes)) }}"
  when: zfs_storage_create_datasets

- name: Compare again
  pve.mobility.zfs_storage_info: *look
  vars:
    # With --check, the cluster does not have the datasets yet.
    zfs_storage_facts: >-
      {%- set facts = dict(zfs_storage_identities.results | map(attribute='node') | zip(zfs_storage_shell.results)) -%}
      {%- for item in zfs_storage_found.create if item.node in facts -%}
      {%- set datasets = facts[item.node].datasets + [{'name': item.dataset, 'used': 0}] -%}
      {%- set _ = facts.update({item.node: facts[item.node] | combine({'datasets': datasets})}) -%}
      {%- endfor -%}
      {{ facts }}
  register: zfs_storage_created
  when:
    - zfs_storage_create_datasets
    - zfs_storage_found.create | length > 0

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
    accept: "{{ zfs_storage_accept + (['dataset-missing'] if ansible_check_mode and zfs_storage_created is not skipped else []) }}"
  loop: "{{ (zfs_storage_created if zfs_storage_created is not skipped else zfs_storage_found).repairs }}"
  loop_control:
    label: "{{ item.storage }}"
  register: zfs_storage_repaired
  when: zfs_storage_repair

- name: Check what is left
  pve.mobility.zfs_storage_info: *look
  vars: *facts
  register: zfs_storage_left
  when:
    - zfs_storage_repaired is changed
    - not ansible_check_mode

- name: Set the result
  ansible.builtin.set_fact:
    zfs_storage_result: >-
      {{ zfs_storage_left if zfs_storage_left is not skipped
         else zfs_storage_created if zfs_storage_created is not skipped
         else zfs_storage_found }}

- name: Write the plan of what has to be moved
  ansible.builtin.copy:
    content: "{{ zfs_storage_result.plan | to_nice_json(sort_keys=true) }}\n"
    dest: "{{ zfs_storage_plan | expanduser | realpath }}"
    mode: "0644"
  delegate_to: localhost
  when: zfs_storage_plan | length > 0

- name: Show what is left
  ansible.builtin.debug:
    msg: "{{ lookup('ansible.builtin.template', 'report.txt.j2').splitlines() }}"

- name: Make sure that the cluster meets the standard
  ansible.builtin.assert:
    that: zfs_storage_bad | length == 0
    fail_msg: >-
      The cluster does not meet the standard: {{ zfs_storage_bad[:3] | map(attribute='message') | join('; ') }}.
      All findings and their remedies are shown above.
    quiet: true
  vars:
    zfs_storage_severities: "{{ {'block': ['block'], 'warn': ['block', 'warn'], 'never': []}[zfs_storage_fail_on] }}"
    zfs_storage_bad: >-
      {{ zfs_storage_result.findings | selectattr('severity', 'in', zfs_storage_severities)
         | rejectattr('id', 'in', zfs_storage_accept + zfs_storage_repairable) }}
    # With --check, what the role repairs is still there.
    zfs_storage_repairable: "{{ ['storage-drift', 'storage-undefined'] if ansible_check_mode and zfs_storage_repair else [] }}"
