---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Change a cluster to match its file: storages, network, disks, replicas, placement. Fails if drift is left.
#
#   ansible-playbook pve.mobility.apply -e @cluster.yml --check --diff
#   ansible-playbook pve.mobility.apply -e @cluster.yml -e allow=moves,stops,removals
#
# The token needs the features audit, standards and replication. Add drain and move_disk for moves, stop for stops,
# ha for HA rules, and proof for a proof that runs inside VMs.
#
# Set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   file: the cluster file, instead of -e @FILE or the variables of the inventory; it may also be UTF-16
#   allow: moves (of guests and disks), stops (of guests), removals (of replicas, storage IDs, copied disks and
#     limits), repairs (of replicas whose old volumes have to be set aside) (list)
#   plan: the ID that --check has printed; the run takes no other steps, and does not ask
#   auto (false): in a terminal, do not ask before guests are stopped or something is removed
#   report: files, .html, .md or .json (list)
#   pve_notify_url: webhook for a message about a change or a failure (Slack, Mattermost, Gotify, ntfy and others)
#   pve_notify_fields: more fields for it, such as the topic of ntfy or the chat_id of Telegram (dictionary)
#   policy: how guests move; its options, such as parallel, max_down, max_pause and bwlimit, are also variables of their
#     own, as in the module apply (dictionary)
#   accept: IDs of findings that do not stop a move
#   step_timeout (1h): how long a step may take; 0 means no limit
#   take_over (false): resume at once although another run seems to be at work
#   record (cluster): where the work is recorded: cluster or file
#   link_nodes (auto): inventory hosts of the nodes, to ask for the speed of links, over SSH as root, if
#     migration_network_min_speed is set
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Repair the drift of a cluster
  hosts: >-
    {{ pve_hosts | default('localhost')
       if query('ansible.builtin.inventory_hostnames', [pve_hosts | default('localhost')] | flatten | join(',')) else 'localhost' }}
  gather_facts: false
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        moves_guests: true
        takes:
          file: ""
          allow: []
          plan: ""
          auto: false
          report: []
          accept: []
          step_timeout: 1h
          take_over: false
          record: ""
          link_nodes: [auto]
      register: variables

    - name: Find the hosts of the nodes
      pve.mobility.node_hosts_info:
        named: "{{ variables.given.link_nodes }}"
      register: apply_inventory
      # The next task that needs the API says what is wrong with it.
      failed_when: false
      when: variables.given.file != '' or migration_network_min_speed | default(0) is truthy

    - name: Read the speed of links on the nodes
      pve.mobility.node_identity_info:
        links: true
      delegate_to: "{{ item }}"
      loop: "{{ apply_inventory.usable | default([]) }}"
      register: apply_hosts
      failed_when: false

    - name: Repair the drift, and tell how it went
      block:
        - name: Repair the drift
          pve.mobility.apply:
            file: "{{ variables.given.file or omit }}"
            host_facts: "{{ apply_hosts.results }}"
            allow: "{{ variables.given.allow }}"
            plan: "{{ variables.given.plan or omit }}"
            ask: "{{ not variables.given.auto }}"
            report: "{{ variables.given.report }}"
            policy: "{{ variables.given.policy }}"
            accept: "{{ variables.given.accept }}"
            timeout: "{{ variables.given.step_timeout }}"
            take_over: "{{ variables.given.take_over }}"
            record: "{{ variables.given.record or omit }}"
          register: applied

        - name: Show the result
          ansible.builtin.debug:
            msg: "{{ applied.summary }}"

      always:
        - name: Show the paths of the reports
          ansible.builtin.debug:
            msg: "Report: {{ applied.report | join(', ') }}"
          when: applied.report | default([]) | length > 0

        - name: Send a notification about a change or a failure
          ansible.builtin.include_tasks: tasks/notify.yml
          vars:
            notify_failed: "{{ applied is failed }}"
            notify_text: "Repair of drift: {{ applied.summary | default(applied.msg) }}"
          when: not ansible_check_mode and (applied is changed or applied is failed)
