---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# upgrade_step reads the variables of this role, and decides from the record in the cluster what is left to do.
- name: Identify the cluster
  pve.mobility.cluster_info: {subset: [cluster, nodes]}
  register: rolling_upgrade_cluster

- name: Check the variables, and look for an unfinished upgrade
  pve.mobility.upgrade_step: {step: look}
  register: rolling_upgrade_run

- name: Find the hosts of the nodes
  pve.mobility.node_hosts_info:
    given: "{{ rolling_upgrade_hosts }}"
  register: rolling_upgrade_inventory

- name: Give the upgrade up
  pve.mobility.upgrade_step: {step: abandon}
  delegate_to: "{{ rolling_upgrade_shell }}"
  register: rolling_upgrade_abandoned
  when: rolling_upgrade_state == 'abandoned'

- name: Run the hook for the guests that run again
  ansible.builtin.include_tasks: own_tasks.yml
  vars:
    pve_tasks: "{{ rolling_upgrade_after_drain }}"
    pve_node: "{{ rolling_upgrade_node }}"
    pve_guests: "{{ rolling_upgrade_step.guests }}"
  loop: "{{ rolling_upgrade_abandoned.steps | default([]) }}"
  loop_control: {loop_var: rolling_upgrade_step, label: "{{ rolling_upgrade_node }}"}

- name: Upgrade the cluster
  when: rolling_upgrade_state == 'upgraded'
  block:
    - name: Resume an unfinished upgrade
      pve.mobility.upgrade_step: {step: resume}
      delegate_to: "{{ rolling_upgrade_shell }}"
      register: rolling_upgrade_resumed

    - name: Finish the nodes that it has left open
      ansible.builtin.include_tasks: upgrade_round.yml
      when: rolling_upgrade_resumed.open != [] and not ansible_check_mode

    - name: Plan and upgrade the nodes that are waiting
      ansible.builtin.include_tasks: upgrade_waiting.yml
      when: rolling_upgrade_resumed.open == [] or not ansible_check_mode
  always:
    - name: Report
      pve.mobility.upgrade_step: {step: close, began: "{{ rolling_upgrade_run.began }}"}
      delegate_to: "{{ rolling_upgrade_shell }}"
      register: rolling_upgrade_reported
