---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Does what upgrade_last_moves.yml has found, and all that follows it.
- name: Migrate the guests of one node after the other
  ansible.builtin.include_tasks: upgrade_batch.yml
  loop: "{{ rolling_upgrade_asked_moves.results[-1].steps }}"
  loop_control: {loop_var: rolling_upgrade_step, label: "{{ rolling_upgrade_node }}"}
  when: rolling_upgrade_asked_moves.results[-1].item in rolling_upgrade_purposes

- name: Plan and make the other migrations
  ansible.builtin.include_tasks: upgrade_moves.yml
  loop: "{{ rolling_upgrade_purposes[rolling_upgrade_asked_moves.results | length :] }}"
  loop_control: {loop_var: rolling_upgrade_purpose}

- name: Catch up on the hook after the guests run again
  ansible.builtin.include_tasks: upgrade_owed.yml
  when: "'after_drain' in rolling_upgrade_run.hooks"
