---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start the copy of the cluster
  hosts: localhost
  gather_facts: false
  vars:
    folder: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}"
  tasks:
    - name: Make sure that pve-lab is installed
      ansible.builtin.command:
        argv: [pve-lab, --version]
      changed_when: false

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
      changed_when: true

    - name: Wait until it serves
      ansible.builtin.wait_for:
        path: "{{ folder }}/lab.json"
        timeout: 300
        msg: The lab has not started. To see why, run pve-lab serve --cluster {{ playbook_dir }}/lab.yml
