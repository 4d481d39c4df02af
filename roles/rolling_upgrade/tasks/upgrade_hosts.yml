---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# For a batch with several hosts. run_once would not do: they may be of several clusters.
- name: Choose one host for each cluster
  pve.mobility.role_turn: {role: rolling_upgrade, step: choose}
  register: rolling_upgrade_chosen

- name: Do the work of the role
  ansible.builtin.include_tasks: upgrade.yml
  when: rolling_upgrade_chosen.leads

- name: Share the results
  ansible.builtin.set_fact:
    rolling_upgrade_succeeded: "{{ rolling_upgrade_chosen.call }}"
    rolling_upgrade_cluster: "{{ hostvars[rolling_upgrade_chosen.leader].rolling_upgrade_cluster | default({}) }}"
    rolling_upgrade_inventory: "{{ hostvars[rolling_upgrade_chosen.leader].rolling_upgrade_inventory | default({}) }}"
    rolling_upgrade_run: "{{ hostvars[rolling_upgrade_chosen.leader].rolling_upgrade_run | default({}) }}"
    rolling_upgrade_abandoned: "{{ hostvars[rolling_upgrade_chosen.leader].rolling_upgrade_abandoned | default({}) }}"
    rolling_upgrade_resumed: "{{ hostvars[rolling_upgrade_chosen.leader].rolling_upgrade_resumed | default({}) }}"
    rolling_upgrade_found: "{{ hostvars[rolling_upgrade_chosen.leader].rolling_upgrade_found | default({}) }}"
    rolling_upgrade_planned: "{{ hostvars[rolling_upgrade_chosen.leader].rolling_upgrade_planned | default({}) }}"
    rolling_upgrade_reported: "{{ hostvars[rolling_upgrade_chosen.leader].rolling_upgrade_reported | default({}) }}"

- name: Return the result of each host
  ansible.builtin.import_tasks: upgrade_result.yml
  vars: {rolling_upgrade_shared_turn: "{{ rolling_upgrade_chosen }}"}
