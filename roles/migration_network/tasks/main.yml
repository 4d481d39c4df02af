---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Choose the host that works for the cluster
  pve.mobility.role_turn: {role: migration_network, step: choose}
  register: migration_network_chosen

- name: Check and set the migration network
  when: migration_network_chosen.leads | default(false)
  block:
    - name: Read the networks of the nodes
      ansible.builtin.include_tasks: read.yml

    - name: Measure the speed of SSH
      ansible.builtin.include_tasks: measure.yml
      when:
        - migration_network_measure | bool
        - migration_network_hosts | length > 1

    - name: Report, and fail unless the networks can be used
      ansible.builtin.include_tasks: verify.yml

    - name: Write the settings to datacenter.cfg
      ansible.builtin.include_tasks: configure.yml

- name: Share the results with the other hosts
  ansible.builtin.include_tasks: ../../../playbooks/tasks/share_results.yml
  vars: {pve_role: migration_network}
  when: not migration_network_chosen.alone | default(true)

- name: Refuse a start in the middle of the role
  ansible.builtin.fail:
    msg: "Start the role at its first task, with --start-at-task 'pve.mobility.migration_network : Choose the host that works for the cluster'."
  when: migration_network_chosen is undefined
