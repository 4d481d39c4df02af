---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Nodes of the lab, and the server
  ansible.builtin.import_playbook: ../shared/nodes.yml

- name: Copy the databases to the server
  hosts: pve_nodes
  gather_facts: false
  module_defaults:
    group/pve.mobility.api:
      api_host: "{{ hostvars.cluster.pve_api_host }}"
      api_token_id: "{{ hostvars.cluster.pve_api_token_id }}"
      api_token_secret: "{{ hostvars.cluster.pve_api_token_secret }}"
      ca_path: "{{ hostvars.cluster.pve_ca_path }}"
  roles:
    - role: pve.mobility.offsite_copies
      offsite_copies_guests: {tags: [db]}
      offsite_copies_host: backup1
      offsite_copies_dataset: vault/databases
      offsite_copies_schedule: "30 1 * * *"
