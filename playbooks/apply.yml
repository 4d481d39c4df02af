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
# ha for HA rules, and proof for health checks inside VMs.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   file: the cluster file, also in UTF-16, instead of -e @FILE or inventory variables
#   allow: moves (of guests and disks), stops (of guests), removals (of replicas, storage IDs, copied disks and
#     limits), repairs (setting old replica volumes aside) (list)
#   plan: the ID from --check; only that plan runs, without asking
#   auto (false): do not ask before shutdowns and removals
#   report: files, .html, .md or .json (list)
#   pve_notify_url: webhook for notifications (Slack, Mattermost, Gotify, ntfy and others)
#   pve_notify_fields: its extra fields, such as ntfy's topic or Telegram's chat_id (dictionary)
#   policy: migration options as in the module apply; each is also a variable (dictionary)
#   accept: IDs of findings to accept
#   step_timeout: how long a step may take, by default 1h plus twice the time of its copies; 0 means no limit
#   take_over (false): take the work over from another run at once
#   record (cluster): where to record the work: cluster or file
#   link_nodes (auto): nodes to ask for link speeds over SSH, if migration_network_min_speed is set
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Repair the drift of a cluster
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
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
          step_timeout: ""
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
            timeout: "{{ omit if variables.given.step_timeout == '' else variables.given.step_timeout }}"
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
