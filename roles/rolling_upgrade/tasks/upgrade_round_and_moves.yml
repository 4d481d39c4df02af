---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Upgrade the nodes of the round
  ansible.builtin.import_tasks: upgrade_round.yml

- name: Migrate guests back after the round, between the hooks
  ansible.builtin.import_tasks: upgrade_moves.yml
  vars: {rolling_upgrade_purpose: round}
  when: rolling_upgrade_round.steps != []
