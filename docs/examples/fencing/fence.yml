---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Tasks for -e fence=fence.yml, with Debian's package fence-agents on the controller. Describe the devices in the
# inventory, with the passwords in a vault:
#
#   fence_devices:
#     pve1: {agent: fence_ipmilan, options: {ip: 10.0.1.11, username: admin, password: "{{ vault_bmc }}", lanplus: 1}}
#
# The agent reads its options from its input, so that no password shows in the list of processes.
- name: Cut the power of {{ fence_node }}
  ansible.builtin.command:
    argv: ["/usr/sbin/{{ fence_devices[fence_node].agent }}"]
    stdin: "{{ (fence_devices[fence_node].options | combine({'action': item})).items() | map('join', '=') | join('\n') }}"
  loop: ["off", status]
  delegate_to: localhost
  register: fence_answers
  changed_when: item == 'off' and fence_answers.rc == 0
  failed_when: false
  no_log: true

- name: Make sure that the node is off
  ansible.builtin.assert:
    # The exit status 2 of the action status means off.
    that: fence_answers.results[1].rc == 2 and 'OFF' in fence_answers.results[1].stdout
    fail_msg: "{{ fence_node }} is not known to be off: {{ fence_answers.results[0].stderr or 'check its fence device' }}"
    quiet: true
