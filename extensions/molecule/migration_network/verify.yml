---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Nodes of the lab
  ansible.builtin.import_playbook: ../shared/nodes.yml

- name: Look at the cluster
  hosts: cluster
  gather_facts: false
  module_defaults:
    group/pve.mobility.api:
      api_host: "{{ pve_api_host }}"
      api_token_id: "{{ pve_api_token_id }}"
      api_token_secret: "{{ pve_api_token_secret }}"
      ca_path: "{{ pve_ca_path }}"
  tasks:
    - name: Read it through the API, on the newest node
      ansible.builtin.uri:
        url: "https://{{ pve_api_host[1] }}/api2/json/cluster/options"
        headers:
          Authorization: "PVEAPIToken={{ pve_api_token_id }}={{ pve_api_token_secret }}"
        # Since 3.13, Python does not trust the CA of clusters from before April 2026.
        validate_certs: false
      register: answer

    - name: The way of migrations is as it should be, and nothing was lost
      ansible.builtin.assert:
        that:
          - options.migration.type == 'secure'
          - options.migration.network == '10.10.0.0/24'
          - options.bwlimit.split(',') | sort == ['migration=800000', 'restore=50000']
          - options.replication.network == '10.10.0.0/24'
          - options.crs.ha == 'dynamic'
          - options.keyboard == 'de'
          - options.description is match('Set by hand')
      vars:
        options: "{{ answer.json.data }}"

    - name: Send replication into the network of corosync
      block:
        - name: Try it
          ansible.builtin.include_role:
            name: pve.mobility.migration_network
          vars:
            migration_network_network: 10.10.0.0/24
            migration_network_nodes: []
            migration_network_replication: {network: 10.0.0.0/24}
      rescue:
        - name: It says why not
          ansible.builtin.assert:
            that: "\"contains corosync's link 0 of pve1\" in ansible_failed_result.msg"

    - name: Send memory unencrypted
      block:
        - name: Try it
          ansible.builtin.include_role:
            name: pve.mobility.migration_network
          vars:
            migration_network_network: 10.10.0.0/24
            migration_network_type: insecure
            migration_network_measure: true
            migration_network_measure_mib: 8
            # Of the two networks the other one comes first.
            migration_network_replication: {network: 10.0.0.0/24}
            migration_network_accept: [network-corosync]
      rescue:
        - name: It says why not, and what was measured
          ansible.builtin.assert:
            that:
              - "'migration_network_isolated' in ansible_failed_result.msg"
              - "'recent migrations: 1, half of them above 102.4 MiB/s' in ansible_failed_result.msg"
              - "'links: 10000 Mbit/s at least' in ansible_failed_result.msg"
              - "'SSH from pve3 to pve1' in ansible_failed_result.msg"
              - migration_network_measured | map(attribute='source') | list == ['pve1', 'pve2', 'pve3']
              - migration_network_measured | map(attribute='bytes_s') | select('gt', 0) | length == 3
              - migration_network_pairs | map('last') | map(attribute='address') | list == ['10.10.0.2', '10.10.0.3', '10.10.0.1']

    - name: Read it again
      pve.mobility.migration_network_info:
      register: last

    - name: Neither was done
      ansible.builtin.assert:
        that:
          - last.ok
          - last.migration.type == 'secure'
          - last.replication.network == '10.10.0.0/24'
          - last.networks[0].nodes | map(attribute='address') | list == ['10.10.0.1', '10.10.0.2', '10.10.0.3']
