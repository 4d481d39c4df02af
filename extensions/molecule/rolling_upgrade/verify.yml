---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Look at the cluster
  hosts: cluster
  gather_facts: false
  tasks:
    - name: Wait until the nodes have told each other what runs
      ansible.builtin.pause:
        seconds: 1

    - name: Read it through the API
      pve.mobility.cluster_info:
        api_host: "{{ pve_api_host }}"
        api_token_id: "{{ pve_api_token_id }}"
        api_token_secret: "{{ pve_api_token_secret }}"
        ca_path: "{{ pve_ca_path }}"
        subset: [nodes, guests, node_facts]
      register: seen

    # The second run had nothing to do, so the report file says nothing any more about the first.
    - name: Read the journal
      pve.mobility.upgrade_report:
        journal: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}/state/upgrade/rolling-upgrade.json"
        dest: []
      check_mode: true
      register: told

    - name: Two nodes were upgraded, one of them restarted, and everything runs that ran before
      ansible.builtin.assert:
        that:
          - seen.node_facts | map(attribute='version') | unique == ['9.2.11']
          - seen.node_facts | selectattr('name', 'eq', 'pve1') | map(attribute='kernel') | first == '7.0.2-1-pve'
          - seen.node_facts | selectattr('name', 'eq', 'pve2') | map(attribute='kernel') | first == '6.17.4-1-pve'
          - seen.guests | selectattr('status', 'eq', 'running') | map(attribute='vmid') | sort == [100, 101, 110, 120, 200]
          - seen.guests | selectattr('vmid', 'in', [102, 120]) | map(attribute='node') | unique == ['pve1']
          # pve2 was not restarted, so its VM has moved to get the new QEMU.
          - seen.guests | selectattr('vmid', 'eq', 110) | map(attribute='node') | first != 'pve2'
          - seen.nodes | selectattr('maintenance') | length == 0
          - told.good
          - told.totals.done == 2
          - told.totals.rebooted == 1
          - told.journal.finished
          - told.journal.nodes | list | sort == ['pve1', 'pve2', 'renewing pve2']
