---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Nodes of the lab
  ansible.builtin.import_playbook: ../shared/nodes.yml

- name: Bring the storages to the standard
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
        tank: {pool: tank/vm, sparse: true}
        fast: {pool: nvme/vm, nodes: [pve2, pve3], blocksize: 16k}
      zfs_storage_create_datasets: true
      zfs_storage_plan: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}/plan.json"
