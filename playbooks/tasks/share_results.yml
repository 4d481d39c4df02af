---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# One host has done the work of the role pve_role. The others get its results, which a rescue may read, and then fail if it has failed.
# run_once would not do: the hosts may be those of several clusters, or each may name its own node.
- name: Read the results of the host that has done the work
  pve.mobility.role_turn: {role: "{{ pve_role }}", step: finish}
  register: pve_role_turn

- name: Set those results
  ansible.builtin.set_fact:
    "{{ pve_role_result }}": "{{ pve_role_turn.variables[pve_role_result] }}"  # noqa: var-naming[no-jinja]
  loop: "{{ pve_role_turn.variables | list }}"
  loop_control: {loop_var: pve_role_result}

- name: Make sure that the work has succeeded on that host
  pve.mobility.role_turn: {role: "{{ pve_role }}", step: follow}
