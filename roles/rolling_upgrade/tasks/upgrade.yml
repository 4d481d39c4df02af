---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# upgrade_step reads the variables of this role, and decides from the record in the cluster what is left to do.
- name: Identify the cluster
  pve.mobility.cluster_info: {subset: [cluster, nodes]}
  register: rolling_upgrade_cluster

- name: Find the hosts of the nodes
  pve.mobility.node_hosts_info:
    given: "{{ rolling_upgrade_hosts }}"
  register: rolling_upgrade_inventory

- name: Check the variables, and look for an unfinished upgrade
  pve.mobility.upgrade_step: {step: look}
  register: rolling_upgrade_run

- name: Upgrade the nodes, or give the upgrade up
  ansible.builtin.include_tasks:
    file: "{{ 'upgrade_abandoned.yml' if rolling_upgrade_state == 'abandoned' else 'upgrade_nodes.yml' }}"
  when: rolling_upgrade_run is succeeded and rolling_upgrade_run.left_alone == ''
