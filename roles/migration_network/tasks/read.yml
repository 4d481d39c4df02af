---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Only reads. Sets migration_network_proof.
- name: Find the hosts of the nodes
  pve.mobility.node_hosts_info:
    named: "{{ migration_network_nodes }}"
  register: migration_network_inventory
  # The next task that needs the API says what is wrong with it.
  failed_when: false

- name: Identify the nodes of the hosts, and read the speed of their ports
  pve.mobility.node_identity_info:
    links: true
  delegate_to: "{{ migration_network_host }}"
  loop: "{{ migration_network_usable }}"
  loop_control:
    loop_var: migration_network_host
  register: migration_network_identities
  failed_when: false

- name: Make sure that all of them are nodes of this cluster
  ansible.builtin.assert:
    that: migration_network_identities.results | selectattr('failure', 'defined') | length == 0
    fail_msg: >-
      {{ migration_network_identities.results | selectattr('failure', 'defined') | map(attribute='msg') | join(' ') }}
      To skip the speed measurement, set migration_network_nodes to an empty list.
    quiet: true

- name: Check the networks
  pve.mobility.migration_network_info:
    networks: "{{ [migration_network_network, migration_network_replication.network | default(none)] | select | unique | list }}"
    recent: "{{ migration_network_recent }}"
    min_speed: "{{ migration_network_min_speed }}"
    min_mtu: "{{ migration_network_min_mtu }}"
    host_facts: "{{ migration_network_identities.results }}"
  register: migration_network_proof

- name: Set the hosts and links of the nodes
  ansible.builtin.set_fact:
    migration_network_hosts: "{{ migration_network_identities.results | items2dict('node', 'migration_network_host') }}"
    migration_network_links: "{{ migration_network_proof.links }}"
    migration_network_measured: []
