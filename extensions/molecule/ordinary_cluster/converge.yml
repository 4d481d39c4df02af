---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Nodes of the lab
  ansible.builtin.import_playbook: ../shared/nodes.yml

- name: Make the cluster uniform
  hosts: cluster
  gather_facts: false
  module_defaults:
    group/pve.mobility.api:
      api_host: "{{ pve_api_host }}"
      api_token_id: "{{ pve_api_token_id }}"
      api_token_secret: "{{ pve_api_token_secret }}"
      ca_path: "{{ pve_ca_path }}"
  roles:
    - role: pve.mobility.zfs_storage
      zfs_storage_standard:
        tank: {pool: tank, nodes: [pve1, pve2]}
      zfs_storage_move_disks: true
      zfs_storage_allow_stop: true
    - role: pve.mobility.migration_network
      migration_network_network: 10.10.10.0/24
    - role: pve.mobility.replication
      replication_rules:
        - {name: on ZFS, guests: [erp, mail, wiki], replicas: [pve1, pve2]}
      # A check leaves the two storage IDs as they are, and with those the role refuses these guests.
      when: not ansible_check_mode
  post_tasks:
    - name: Keep the steps of the check and of the first run, for verify.yml
      ansible.builtin.copy:
        content: "{{ zfs_storage_applied.steps | map(attribute='what') | to_json }}"
        dest: "{{ lab_info | dirname }}/steps-{{ 'check' if ansible_check_mode else 'real' }}.json"
        mode: "0644"
        force: false
      check_mode: false
