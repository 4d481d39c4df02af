---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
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
    - name: Let each job run
      pve.mobility.replication_job:
        guest: "{{ item }}"
        sync_now: true
      loop: [erp, mail, wiki]
      register: replicated

    - name: Read the cluster through the API
      ansible.builtin.uri:
        url: "https://{{ pve_api_host[0] }}/api2/json{{ item }}"
        headers:
          Authorization: "PVEAPIToken={{ pve_api_token_id }}={{ pve_api_token_secret }}"
        # Since 3.13, Python does not trust the CA of clusters from before April 2026.
        validate_certs: false
      loop:
        - /storage
        - /cluster/options
        - /nodes/pve2/qemu/108/config?snapshot=pre-php8
        - /nodes/pve2/tasks?typefilter=qmshutdown
        - /nodes/pve2/qemu
        - /nodes/pve1/storage/tank/content
      register: answers

    - name: It has one storage ID, a migration network and replicas, and its guests run
      ansible.builtin.assert:
        that:
          - data[0] | selectattr('type', 'eq', 'zfspool') | map(attribute='storage') | list == ['tank']
          - data[1].migration.network == '10.10.10.0/24'
          - data[2].scsi0 is match('tank:')
          - data[4] | rejectattr('status', 'eq', 'running') | list == []
          - "[105, 108] is subset(data[5] | map(attribute='vmid') | list)"
          - replicated.results | map(attribute='jobs') | flatten | map(attribute='complete') | list == [true] * 3
      vars: &data
        data: "{{ answers.results | map(attribute='json.data') }}"
        checked: "{{ lookup('ansible.builtin.file', (lab_info | dirname) ~ '/steps-check.json') | from_json }}"
        taken: "{{ lookup('ansible.builtin.file', (lab_info | dirname) ~ '/steps-real.json') | from_json }}"

    - name: The check has listed the steps and the shutdowns of the real run
      ansible.builtin.assert:
        that:
          - checked == taken
          - checked | select('search', 'shut down') | map('regex_search', '\\b1\\d\\d\\b') | list == ['105', '108']
          - data[3] | map(attribute='id') | sort == ['105', '108']
      vars: *data
