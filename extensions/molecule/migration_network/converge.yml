---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Nodes of the lab
  ansible.builtin.import_playbook: ../shared/nodes.yml

- name: Send migrations over their own network
  hosts: cluster
  gather_facts: false
  module_defaults:
    group/pve.mobility.api:
      api_host: "{{ pve_api_host }}"
      api_token_id: "{{ pve_api_token_id }}"
      api_token_secret: "{{ pve_api_token_secret }}"
      ca_path: "{{ pve_ca_path }}"
  roles:
    - role: pve.mobility.migration_network
      migration_network_network: 10.10.0.0/24
      migration_network_bwlimit: {migration: 800000}
      migration_network_min_speed: 10000
      migration_network_min_mtu: 9000
