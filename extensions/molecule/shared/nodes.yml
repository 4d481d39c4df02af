---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Adds the hosts of the lab's own inventory, in the groups pve_nodes and pve_offsite. Their tasks do not reach this machine.
- name: Hosts for the nodes of the lab
  hosts: cluster
  gather_facts: false
  vars:
    nodes_groups: "{{ lookup('ansible.builtin.file', (lab_info | dirname) ~ '/nodes.yml') | from_yaml }}"
    nodes_offsite: "{{ nodes_groups.pve_offsite.hosts | default({}) }}"
  tasks:
    - name: A host for each of them
      ansible.builtin.add_host:
        name: "{{ item.key }}"
        groups: ["{{ 'pve_offsite' if item.key in nodes_offsite else 'pve_nodes' }}"]
        ansible_connection: ssh
        ansible_become: false
        ansible_pipelining: true
        ansible_python_interpreter: "{{ item.value.ansible_python_interpreter }}"
        ansible_ssh_args: ""
        ansible_ssh_executable: "{{ item.value.ansible_ssh_executable }}"
        ansible_ssh_transfer_method: piped
        ansible_ssh_use_tty: false
      loop: "{{ nodes_groups.pve_nodes.hosts | combine(nodes_offsite) | dict2items }}"
      loop_control:
        label: "{{ item.key }}"
      when: item.key in nodes_names | default([item.key])
      changed_when: false
