---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop the copy of the cluster
  hosts: localhost
  gather_facts: false
  vars:
    info: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}/lab.json"
    lab: "{{ lookup('ansible.builtin.file', info) | from_json }}"
  tasks:
    # The process ID of a lab that has ended may be that of another program by now.
    - name: Check whether the lab still runs
      ansible.builtin.uri:
        url: "{{ lab.control }}/time"
        use_proxy: false
      register: answer
      failed_when: false
      when: info is file

    - name: Stop the lab
      ansible.builtin.command:
        argv: [kill, "{{ lab.pid }}"]
      changed_when: true
      when: answer.json.elapsed is defined

    - name: Forget the lab
      ansible.builtin.file:
        path: "{{ info }}"
        state: absent
