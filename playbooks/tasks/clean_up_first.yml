---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Runs pve_work, the tasks of a role, in a play with max_fail_percentage and either any_errors_fatal or run_once. At the first
# failure, Ansible would count the hosts that only wait as failed, and end the play before the role has cleaned up.
- name: Let the role clean up before a failure ends the play
  block:
    - name: Do the work of the role
      ansible.builtin.include_tasks:
        file: "{{ pve_work }}"
        apply: {any_errors_fatal: false, run_once: false}
  rescue:
    - name: Fail with the keywords of the play
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.msg | default('The role has failed; see above.', true) }}"
