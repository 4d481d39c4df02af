---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Check the whole cluster, and whether any node can fail, and write a report. Read-only.
#
#   ansible-playbook pve.mobility.audit
#   ansible-playbook pve.mobility.audit -e report=audit.md -e fail_on=block
#
# The token needs the feature audit.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   report (audit-HOST.html in the current folder): a file, .html, .md or .json
#   fail_on (never): block or warn
#   accept: IDs of findings to accept
#   accept_note: why you accept them
#   rules, thresholds, isolated: as in the module preflight
#   min_speed (migration_network_min_speed): required Mbit/s of migration links
#   min_mtu (migration_network_min_mtu): their required MTU
#   zfs_nodes (auto): nodes to check over SSH for link speeds, and for snapshots and tools that disturb replication.
#     Hosts of other clusters are skipped.
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Audit a cluster
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        takes:
          report: "audit-{{ inventory_hostname }}.html"
          fail_on: never
          accept: []
          accept_note:
          rules: []
          thresholds: {}
          isolated: false
          min_speed: "{{ migration_network_min_speed | default(0) }}"
          min_mtu: "{{ migration_network_min_mtu | default(0) }}"
          zfs_nodes: [auto]
      register: variables

    - name: Find the hosts of the nodes
      pve.mobility.node_hosts_info:
        named: "{{ variables.given.zfs_nodes }}"
      register: audit_inventory
      # The next task that needs the API says what is wrong with it.
      failed_when: false

    - name: Read ZFS and the speed of links on the nodes
      pve.mobility.node_identity_info:
        zfs: true
        links: true
        old_code: true
      delegate_to: "{{ item }}"
      loop: "{{ audit_inventory.usable | default([]) }}"
      register: audit_hosts
      failed_when: false

    - name: Check the cluster
      pve.mobility.preflight:
        scope: cluster
        host_facts: "{{ audit_hosts.results }}"
        accept: "{{ variables.given.accept }}"
        accept_note: "{{ variables.given.accept_note }}"
        rules: "{{ variables.given.rules }}"
        thresholds: "{{ audit_links | combine(variables.given.thresholds) }}"
        isolated: "{{ variables.given.isolated }}"
        fail_on: "{{ variables.given.fail_on }}"
        report: "{{ variables.given.report or omit }}"
      register: audit
      vars:
        audit_links:
          min_link_mbit: "{{ variables.given.min_speed }}"
          min_link_mtu: "{{ variables.given.min_mtu }}"

    - name: Show the path of the report
      ansible.builtin.debug:
        msg: "Report: {{ audit.report }}"
      when: audit.report is defined
