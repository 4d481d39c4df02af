---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Nodes of the lab
  ansible.builtin.import_playbook: ../shared/nodes.yml

- name: The night finds no drift from cluster.yml and guests.yml
  ansible.builtin.import_playbook: example.yml
  vars: {site_fail_on_drift: true}

- name: Look at the cluster
  hosts: cluster
  gather_facts: false
  tasks:
    - name: Read it through the API
      ansible.builtin.uri:
        url: "https://{{ pve_api_host[0] }}/api2/json{{ item }}"
        headers:
          Authorization: "PVEAPIToken={{ pve_api_token_id }}={{ pve_api_token_secret }}"
        # Since 3.13, Python does not trust the CA of clusters from before April 2026.
        validate_certs: false
      loop:
        - /storage/tank
        - /cluster/options
        - /cluster/replication
        - /cluster/resources?type=vm
        - /nodes/pve1/storage/tank/content
        - /nodes/pve2/storage/tank/content
        - /nodes/pve3/storage/tank/content
        - /nodes/pve2/storage/local-lvm/content
        - /nodes/pve3/storage/local-lvm/content
      register: answers

    - name: It is as described, and no other copy is left
      ansible.builtin.assert:
        that:
          - data[0].sparse == 1
          - data[1].migration.network == '10.10.0.0/24'
          - data[2] | sort(attribute='guest') | map(attribute='target') == ['pve2', 'pve3']
          - data[2] | map(attribute='rate') | map('int') == [100, 100]
          - data[3] | sort(attribute='vmid') | map(attribute='node') == ['pve1', 'pve2', 'pve3']
          - data[3] | map(attribute='status') | unique == ['running']
          - data[4:] | map('map', attribute='vmid') | map('map', 'int') | map('sort') == [[100], [100, 101], [101], [], [102]]
      vars:
        data: "{{ answers.results | map(attribute='json.data') }}"
