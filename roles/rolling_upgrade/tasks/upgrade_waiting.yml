---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Make sure that the cluster can run without a node
  pve.mobility.upgrade_step: {step: check}
  delegate_to: "{{ rolling_upgrade_shell }}"
  register: rolling_upgrade_checked

- name: Make sure that the hosts are the nodes
  pve.mobility.node_identity_info: {node: "{{ item }}"}
  delegate_to: "{{ rolling_upgrade_inventory.hosts[item] | default(item) }}"
  loop: "{{ rolling_upgrade_run.waiting | select('in', rolling_upgrade_needs) }}"

- name: Find out what the nodes need
  ansible.builtin.include_tasks: "{{ rolling_upgrade_find_needs }}"

- name: Run pve8to9 on the nodes whose packages were not checked
  pve.mobility.upgrade_step: {step: checklist, node: "{{ item }}", needs: "{{ rolling_upgrade_found }}"}
  delegate_to: "{{ rolling_upgrade_inventory.hosts[item] | default(item) }}"
  loop: "{{ rolling_upgrade_run.waiting if rolling_upgrade_run.major else [] }}"
  when: item in rolling_upgrade_needs or rolling_upgrade_find_needs != 'find_needs.yml'

- name: Plan, and ask for confirmation
  pve.mobility.upgrade_step: {step: plan, needs: "{{ rolling_upgrade_found }}", began: "{{ rolling_upgrade_run.began }}"}
  delegate_to: "{{ rolling_upgrade_shell }}"
  register: rolling_upgrade_planned

- name: Run the hook for the guests that an earlier run has migrated
  ansible.builtin.include_tasks: upgrade_owed.yml
  when: &after_drain "'after_drain' in rolling_upgrade_run.hooks"

- name: Upgrade one round of nodes after the other
  ansible.builtin.include_tasks: upgrade_round.yml
  loop: "{{ range(rolling_upgrade_planned.rounds) | list }}"
  loop_control: {loop_var: rolling_upgrade_number}

- name: Renew the QEMU of VMs, and migrate guests back, between the hooks
  ansible.builtin.include_tasks: upgrade_moves.yml
  loop: "{{ ['qemu', 'apart', 'homing', 'protection', 'placement'] if rolling_upgrade_has_drain_hooks else [] }}"
  loop_control: {loop_var: rolling_upgrade_purpose}

- name: Run the hook for the guests that are left
  ansible.builtin.include_tasks: upgrade_owed.yml
  when: *after_drain

- name: Renew the QEMU of VMs, and migrate guests back, after the last node
  pve.mobility.upgrade_step: {step: complete, began: "{{ rolling_upgrade_run.began }}"}
  delegate_to: "{{ rolling_upgrade_shell }}"

- name: Save the versions
  pve.mobility.upgrade_step: {step: save_versions}
  delegate_to: "{{ rolling_upgrade_shell }}"
  when: rolling_upgrade_save_versions != ''
