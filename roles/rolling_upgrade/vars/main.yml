---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The host for commands about the whole cluster, and the nodes that are asked what they need.
rolling_upgrade_shell: "{{ rolling_upgrade_inventory.hosts[rolling_upgrade_run.shell] | default(rolling_upgrade_run.shell) }}"
rolling_upgrade_unknown: "{{ rolling_upgrade_run.waiting | reject('in', rolling_upgrade_needs) }}"

# The result of the step allow_hook, which is the last one before each hook.
rolling_upgrade_turn: "{{ rolling_upgrade_taken.results[-1] }}"

# For the user's own tasks.
rolling_upgrade_node: "{{ rolling_upgrade_step.node }}"
rolling_upgrade_host: "{{ rolling_upgrade_inventory.hosts[rolling_upgrade_node] | default(rolling_upgrade_node) }}"
rolling_upgrade_empties: "{{ rolling_upgrade_step.kind != 'install' }}"
rolling_upgrade_leaps: "{{ rolling_upgrade_step.major }}"
rolling_upgrade_journal: "{{ rolling_upgrade_run.journal }}"
rolling_upgrade_plan: "{{ (lookup('ansible.builtin.file', rolling_upgrade_journal) | from_json).plan }}"
rolling_upgrade_has_drain_hooks: "{{ 'before_drain' in rolling_upgrade_run.hooks or 'after_drain' in rolling_upgrade_run.hooks }}"

# The files of tasks that are due, in their order. In check mode, nothing can be planned while a node is open.
rolling_upgrade_phases:
  - "{{ rolling_upgrade_round_file if rolling_upgrade_resumed.open and not ansible_check_mode else [] }}"
  - "{{ [] if rolling_upgrade_resumed.open and ansible_check_mode else rolling_upgrade_waiting_files }}"
rolling_upgrade_waiting_files:
  - upgrade_check.yml
  - "{{ 'upgrade_identities.yml' if rolling_upgrade_needs else [] }}"
  - "{{ rolling_upgrade_find_needs }}"
  - "{{ 'upgrade_checklist.yml' if rolling_upgrade_run.major else [] }}"
  - upgrade_waiting.yml
rolling_upgrade_stages:
  - "{{ 'upgrade_owed.yml' if 'after_drain' in rolling_upgrade_run.hooks and rolling_upgrade_run.resumes else [] }}"
  - upgrade_rounds.yml
  - "{{ 'upgrade_last_moves.yml' if rolling_upgrade_has_drain_hooks else [] }}"
  - upgrade_complete.yml
  - "{{ 'upgrade_versions.yml' if rolling_upgrade_save_versions else [] }}"
rolling_upgrade_round_file: "{{ 'upgrade_round_and_moves.yml' if rolling_upgrade_has_drain_hooks else 'upgrade_round.yml' }}"
rolling_upgrade_hook_files:
  - "{{ 'own_tasks.yml' if lookup('ansible.builtin.env', 'PVE_MOBILITY_UNREACHABLE') else pve_tasks }}"
  - "{{ 'upgrade_hook_done.yml' if rolling_upgrade_hook == 'after_drain' else [] }}"
  - "{{ 'upgrade_hook_major.yml' if rolling_upgrade_hook == 'install' and rolling_upgrade_leaps else [] }}"

# What happens between the beginning and the end of a round. A row with a hook only counts if the user has that hook.
rolling_upgrade_round_steps:
  - {hook: before_drain}
  - {hook: before_drain, step: empty}
  - {hook: before}
  - {step: start_installation, each_node: true}
  - {hook: install}
  - {step: finish_installation, each_node: true}
  - {step: allow_restarts}
  - {step: restart, each_node: true}
  - {hook: restart}
  - {step: wait, each_node: true}
  - {hook: after}
  - {hook: after_drain, step: release}
  - {hook: after_drain}
rolling_upgrade_purposes: [qemu, apart, homing, protection, placement]
