---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Compare a cluster with its file. Fails on drift, and on what is unknown. Read-only.
#
#   ansible-playbook pve.mobility.drift -e @cluster.yml
#   ansible-playbook pve.mobility.drift -e @cluster.yml -e report=drift.html,drift.xml
#
# The token needs the feature audit.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   file: the cluster file, also in UTF-16, instead of -e @FILE or inventory variables
#   report: files, .html, .md, .json, .xml (JUnit) or .prom (Prometheus) (list)
#   link_nodes (auto): nodes to ask for link speeds over SSH, if migration_network_min_speed is set
#   pve_notify_url: webhook for notifications (Slack, Mattermost, Gotify, ntfy and others)
#   pve_notify_fields: its extra fields, such as ntfy's topic or Telegram's chat_id (dictionary)
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Check a cluster for drift
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        takes:
          file: ""
          report: []
          link_nodes: [auto]
      register: variables

    - name: Compare, and tell how it went
      block:
        - name: Find the hosts of the nodes
          pve.mobility.node_hosts_info:
            named: "{{ variables.given.link_nodes }}"
          register: drift_inventory
          # The next task that needs the API says what is wrong with it.
          failed_when: false
          when: variables.given.file != '' or migration_network_min_speed | default(0) is truthy

        - name: Read the speed of links on the nodes
          pve.mobility.node_identity_info:
            links: true
          delegate_to: "{{ item }}"
          loop: "{{ drift_inventory.usable | default([]) }}"
          register: drift_hosts
          failed_when: false

        - name: Compare the cluster with its variables
          pve.mobility.drift_info:
            file: "{{ variables.given.file or omit }}"
            host_facts: "{{ drift_hosts.results }}"
            report: "{{ variables.given.report }}"
          register: drift
          # The last task fails, after the notification.
          failed_when: drift.state is not defined

        - name: Show the paths of the reports
          ansible.builtin.debug:
            msg: "Report: {{ drift.report | join(', ') }}"
          when: drift.report | length > 0

      always:
        - name: Send a notification about drift
          ansible.builtin.import_tasks: tasks/notify.yml
          vars:
            notify_failed: true
            notify_text: "Drift check: {{ drift.summary | default('the cluster could not be compared') }}"
          when: drift.state | default('') != 'ok'

    - name: Make sure that everything is in order
      ansible.builtin.assert:
        that: drift.state == 'ok'
        fail_msg: "{{ drift.summary }}"
        quiet: true
