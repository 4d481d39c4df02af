---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Prove, measure, decide, set, prove again.
- name: Find the hosts of the nodes
  pve.mobility.node_hosts_info:
    named: "{{ migration_network_nodes }}"
  register: migration_network_inventory
  # The next task that needs the API says what is wrong with it.
  failed_when: false

- name: Identify the nodes of the hosts, and read the speed of their ports
  pve.mobility.node_identity_info:
    links: true
  delegate_to: "{{ item }}"
  loop: "{{ migration_network_usable }}"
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
    migration_network_hosts: "{{ migration_network_identities.results | items2dict('node', 'item') }}"
    migration_network_links: "{{ migration_network_proof.links }}"
    migration_network_measured: []

- name: Measure the speed of SSH
  ansible.builtin.include_tasks: measure.yml
  when:
    - migration_network_measure | bool
    - migration_network_hosts | length > 1

- name: Show the results
  pve.mobility.role_output:
    text: "{{ lookup('ansible.builtin.template', 'report.txt.j2') }}"

- name: Make sure that the networks can be used
  ansible.builtin.assert:
    that: migration_network_bad | length == 0
    fail_msg: >-
      {{ migration_network_bad[:3] | map(attribute='message') | join('; ') }}. All findings and their
      remedies are shown above.
    quiet: true
  vars:
    migration_network_bad: "{{ migration_network_proof.findings | pve.mobility.failing(migration_network_fail_on, migration_network_accept) }}"

- name: Make sure that unencrypted migrations are safe
  ansible.builtin.assert:
    that: migration_network_isolated | bool
    fail_msg: >-
      insecure sends the memory and the disks of guests unencrypted through {{ migration_network_network }}: set
      migration_network_isolated to true if no one else has access to this network, or leave the type secure. Measured so far -
      {{ lookup('ansible.builtin.template', 'measured.txt.j2').splitlines() | join('; ') }}.
    quiet: true
  when: "'insecure' in [migration_network_type, migration_network_replication.type | default('secure')]"

- name: Set type, network and limits of migrations
  pve.mobility.cluster_options:
    migration:
      type: "{{ migration_network_type }}"
      network: "{{ migration_network_network }}"
    replication: "{{ migration_network_replication | default(omit, true) }}"
    bwlimit: "{{ migration_network_bwlimit | default(omit, true) }}"
    # What would break every migration is never set without being accepted by its name.
    accept: "{{ migration_network_accept + (migration_network_proof.risks if migration_network_fail_on == 'never' else []) }}"
  register: migration_network_set

- name: Show the changes
  pve.mobility.role_output:
    text: |
      datacenter.cfg before: {{ migration_network_set.diff.before.splitlines() | join('; ') or 'no such settings' }}
      datacenter.cfg after:  {{ migration_network_set.diff.after.splitlines() | join('; ') }}
  when: migration_network_set.diff.before != migration_network_set.diff.after
