---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The steps of the nodes that are away together. A node skips what it has done already, and all that follows a failure.
- name: Drain the next nodes
  pve.mobility.upgrade_step: {step: begin_round, began: "{{ rolling_upgrade_run.began }}"}
  delegate_to: "{{ rolling_upgrade_shell }}"
  register: rolling_upgrade_round

- name: Upgrade them
  ansible.builtin.include_tasks:
    file: "{{ 'upgrade_steps.yml' if rolling_upgrade_hook == 'steps' else 'upgrade_hook.yml' }}"
  vars:
    rolling_upgrade_part: "{{ rolling_upgrade_round.parts[rolling_upgrade_index] }}"
    rolling_upgrade_step: "{{ rolling_upgrade_part.step | default({}) }}"
  loop: "{{ rolling_upgrade_round.parts | map(attribute='name') }}"
  loop_control: {loop_var: rolling_upgrade_hook, index_var: rolling_upgrade_index, extended: true}

- name: Return the nodes to service, unless a step has failed
  pve.mobility.upgrade_step: {step: end_round}
  delegate_to: "{{ rolling_upgrade_shell }}"
  when: rolling_upgrade_round.steps != []
