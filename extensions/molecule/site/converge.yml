---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Nodes of the lab
  ansible.builtin.import_playbook: ../shared/nodes.yml

# The nodes of the example's inventory do not exist, so only its guests are taken.
- name: Guests of the example
  hosts: cluster
  gather_facts: false
  vars:
    example: "{{ lookup('ansible.builtin.file', '../../../docs/examples/site/inventory.yml') | from_yaml }}"
  tasks:
    - name: A host for each of them
      ansible.builtin.add_host:
        name: "{{ item.key }}"
        groups: [site_guests]
        site_node: "{{ item.value.site_node }}"
        site_replicas: "{{ item.value.site_replicas }}"
        site_storage: "{{ item.value.site_storage }}"
        site_allow_stop: "{{ item.value.site_allow_stop | default(omit) }}"
      loop: "{{ example.site_guests.hosts | dict2items }}"
      changed_when: false

- name: The example, with the addresses, the CA and the secret of the lab
  ansible.builtin.import_playbook: ../../../docs/examples/site/site.yml
  vars:
    pve_api_host: "{{ hostvars.cluster.lab.hosts }}"
    pve_ca_path: "{{ hostvars.cluster.lab.ca }}"
    vault_pve_token_secret: "{{ lookup('ansible.builtin.file', (hostvars.cluster.lab_info | dirname) ~ '/mobility.secret') }}"
