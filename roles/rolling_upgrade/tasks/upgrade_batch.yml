---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Moves guests off rolling_upgrade_node for a new QEMU, or back to it.
- name: Migrate guests between the hooks
  block:
    - name: Run the hook before_drain
      ansible.builtin.include_tasks: upgrade_hook.yml
      vars: {rolling_upgrade_hook: before_drain}
      when: "'before_drain' in rolling_upgrade_run.hooks"

    - name: Migrate the guests
      pve.mobility.upgrade_step: {step: move, began: "{{ rolling_upgrade_run.began }}"}
      delegate_to: "{{ rolling_upgrade_shell }}"
  always:
    - name: Run the hook after_drain, also after a failure
      ansible.builtin.include_tasks: upgrade_hook.yml
      vars: {rolling_upgrade_hook: after_drain}
      when: "'after_drain' in rolling_upgrade_run.hooks"
