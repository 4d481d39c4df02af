---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Runs the user's tasks in variables.given.fence, which cut the power of fence_node. Nothing runs if that is empty.
- name: Check the tasks that fence a node
  ansible.builtin.assert:
    that:
      - variables.given.fence | expanduser is file
      # Ansible would run an empty file without a complaint, and that would pass for a proof.
      - lookup('ansible.builtin.file', variables.given.fence | expanduser | realpath) is search('(?m)^[^ -~]? *(- |\[\s*{)')
    fail_msg: "fence must be a file with tasks that cut the power of a node, and {{ variables.given.fence | expanduser | realpath }} is not."
    quiet: true
  when: variables.given.fence != ''

- name: Make sure that this is not a rehearsal
  ansible.builtin.assert:
    that: not lookup('ansible.builtin.env', 'PVE_MOBILITY_REHEARSAL')
    fail_msg: The tasks in fence would cut the power of the real node. In a rehearsal, use powered_off instead.
    quiet: true
  when: fence_node != ''

- name: Cut the power
  when: fence_node != '' and not ansible_check_mode
  block:
    - name: Run your tasks that cut the power of the node
      ansible.builtin.include_tasks: "{{ variables.given.fence | expanduser | realpath }}"

    - name: Report that the power was cut
      ansible.builtin.debug:
        msg: The power of {{ fence_node }} was cut.
      changed_when: true
  rescue:
    - name: Report that the power may have been cut
      ansible.builtin.fail:
        msg: Your tasks in fence have failed, so the power of {{ fence_node }} may or may not be cut. Check it, and run this again.
