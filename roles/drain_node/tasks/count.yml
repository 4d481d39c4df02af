---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Count the guests that have migrated, also by HA
  ansible.builtin.set_fact:
    drain_node_migrated: "{{ drain_node_moves | selectattr('state', 'in', ['moved', 'maintenance']) | map(attribute='vmid') | unique }}"
  vars:
    drain_node_by_ha: "{{ drain_node_switched.moves | default([]) + drain_node_failbacks | default([]) }}"
    drain_node_moves: "{{ drain_node_result.moves | default([]) + drain_node_by_ha }}"

- name: Show how many guests have migrated
  ansible.builtin.debug:
    msg: "{{ drain_node_name }}: {{ drain_node_migrated | length }} guest{{ 's' if drain_node_migrated[1:] else '' }} migrated in total"
  when: drain_node_migrated != []
