---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start the lab of the scenario
  hosts: all
  gather_facts: false
  tasks:
    - name: Forget an earlier lab
      ansible.builtin.file:
        path: "{{ lab_info }}"
        state: absent

    - name: Start it
      ansible.builtin.command:
        argv:
          - "{{ ansible_playbook_python }}"
          - -m
          - pve_lab
          - serve
          - --folder
          - "{{ lab_info | dirname }}"
          - --cluster
          - "{{ lookup('ansible.builtin.env', 'MOLECULE_SCENARIO_DIRECTORY') }}/lab/cluster.yml"
          - --port
          - "0"
          - --speed
          - "{{ lookup('ansible.builtin.env', 'PVE_MOBILITY_SPEED') }}"
          - --info
          - "{{ lab_info }}"
        chdir: "{{ lookup('ansible.builtin.env', 'MOLECULE_PROJECT_DIRECTORY') }}"
      async: 3600
      poll: 0
      changed_when: true

    - name: Wait until it serves
      ansible.builtin.wait_for:
        path: "{{ lab_info }}"
        search_regex: '"pid"'
        timeout: 30
