---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start the copy of the cluster
  hosts: localhost
  gather_facts: false
  vars:
    folder: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}"
  tasks:
    - name: Forget an earlier lab
      ansible.builtin.file:
        path: "{{ folder }}/lab.json"
        state: absent

    - name: Start the lab
      ansible.builtin.command:
        argv:
          - pve-lab
          - serve
          - --cluster={{ playbook_dir }}/lab.yml
          - --port=0
          - --speed={{ lookup('ansible.builtin.env', 'PVE_MOBILITY_SPEED') }}
          - --folder={{ folder }}
          - --info={{ folder }}/lab.json
      async: 86400
      poll: 0
      register: started
      changed_when: true

    - name: Wait until it serves, or has failed
      ansible.builtin.async_status:
        jid: "{{ started.ansible_job_id }}"
      register: job
      until: job is finished or (folder ~ '/lab.json') is file
      retries: 300
      delay: 1
