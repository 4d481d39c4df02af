---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Start the guests of a dead node on the other nodes, from their replicas or from shared storage. The node must be off:
# set powered_off, or fence.
#
#   ansible-playbook pve.mobility.recover_node -e node=pve1 --check
#   ansible-playbook pve.mobility.recover_node -e node=pve1 -e powered_off=pve1
#   ansible-playbook pve.mobility.recover_node -e node=pve1 -e state=returned
#
# The token needs the feature recovery.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   node: the node that has died
#   state (recovered): recovered; returned when it is back; retired if it is lost; abandoned to only remove the record
#   powered_off: your statement that this node has no power (list)
#   fence: hook that cuts the power of fence_node, or fails
#   lower_expected_votes (false): continue without a quorum, as with two nodes
#   node_host (the first other node that answers): a surviving node, for SSH
#   guests (all): IDs or names, or a selector such as tags=db
#   exclude: guests to leave alone
#   to (all): the only nodes that get guests and new replicas (list)
#   accept: missing-disk, missing-device, mixed-times, no-room, may-not-start, moved-away or placement (list)
#   accept_old_copy: guests that may start from an outdated copy
#   discard: guests, or all, whose data beyond the recovered copy is not kept
#   start (auto): auto for the guests that ran; all; or none
#   boot_order (as a node starts them): tags; guests with the first one boot first (list)
#   policy: migration options as in the module migrate; each is also a variable (dictionary)
#   restore_redundancy (false): replace the dead node's replicas on other nodes
#   move_home (true): with state=returned, whether the guests migrate back
#   take_over (false): take the work over from another run at once
#   record (cluster): where to record the work: cluster or file
#   offsite_hosts (the group pve_offsite, if it exists): hosts whose offsite copies are listed over SSH
#   pve_notify_url: webhook for notifications (Slack, Mattermost, Gotify, ntfy and others)
#   pve_notify_fields: its extra fields, such as ntfy's topic or Telegram's chat_id (dictionary)
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Recover a dead node
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  vars:
    recovery_host: "{{ variables.given.node_host or recovery_survivor.host }}"
  module_defaults:
    pve.mobility.recover_node:
      node: "{{ variables.given.node }}"
      state: "{{ variables.given.state }}"
      powered_off: "{{ variables.given.powered_off }}"
      lower_expected_votes: "{{ variables.given.lower_expected_votes }}"
      guests: "{{ variables.given.guests }}"
      exclude: "{{ variables.given.exclude }}"
      to: "{{ variables.given.to }}"
      accept: "{{ variables.given.accept }}"
      accept_old_copy: "{{ variables.given.accept_old_copy }}"
      discard: "{{ variables.given.discard }}"
      start: "{{ variables.given.start }}"
      boot_order: "{{ variables.given.boot_order }}"
      policy: "{{ variables.given.policy }}"
      restore_redundancy: "{{ variables.given.restore_redundancy }}"
      move_home: "{{ variables.given.move_home }}"
      take_over: "{{ variables.given.take_over }}"
      record: "{{ variables.given.record or omit }}"
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        needs: [node]
        moves_guests: true
        takes:
          node: ""
          state: recovered
          powered_off: []
          fence: ""
          lower_expected_votes: false
          node_host: ""
          guests:
          exclude:
          to: []
          accept: []
          accept_old_copy:
          discard:
          start: auto
          boot_order: []
          restore_redundancy: false
          move_home: true
          take_over: false
          record: ""
          offsite_hosts: "{{ groups['pve_offsite'] | default([]) }}"
      register: variables

    - name: Work on the recovery, and tell how it went
      block:
        - name: Find a surviving node
          pve.mobility.node_hosts_info:
            any_except: ["{{ variables.given.node }}"]
          register: recovery_survivor
          when: variables.given.node_host == ''

        - name: Read offsite copies
          pve.mobility.zfs_info:
            snapshots: all
          delegate_to: "{{ item }}"
          loop: "{{ variables.given.offsite_hosts if variables.given.state == 'recovered' else [] }}"
          register: recovery_offsite
          ignore_unreachable: true
          failed_when: false

        - name: Find out whether the node has to be fenced
          pve.mobility.recover_node:
            fencing: planned
          delegate_to: "{{ recovery_host }}"
          check_mode: true
          diff: false
          changed_when: false
          register: recovery_plan
          when: variables.given.fence != '' and variables.given.state == 'recovered' and not ansible_check_mode

        - name: Fence the node
          ansible.builtin.import_tasks: tasks/fence.yml
          vars:
            fence_node: "{{ recovery_plan.node if recovery_plan.needs_proof | default(false) else '' }}"

        - name: Work on the recovery of {{ variables.given.node }}
          pve.mobility.recover_node:
            fencing: "{{ 'done' if recovery_plan.needs_proof | default(false) else omit }}"
            offsite: "{{ dict(recovery_offsite.results | map(attribute='item') | zip(recovery_offsite.results)) }}"
          delegate_to: "{{ recovery_host }}"
          register: recovery
          failed_when: recovery.lines is not defined

        - name: Show the result
          ansible.builtin.debug:
            msg: "{{ recovery.lines }}"

      always:
        - name: Send a notification about the result
          ansible.builtin.import_tasks: tasks/notify.yml
          vars:
            notify_failed: "{{ recovery.problems is not defined or recovery.problems | length > 0 }}"
            notify_text: "{{ ([recovery.summary | default('The recovery has stopped.')] + recovery.problems | default([])) | join('\n') }}"
          when: not ansible_check_mode

    - name: Make sure that nothing is left to do
      ansible.builtin.assert:
        that: ansible_check_mode or recovery.problems | length == 0
        fail_msg: The recovery is not complete. Fix what is listed above, and run this again.
        quiet: true
