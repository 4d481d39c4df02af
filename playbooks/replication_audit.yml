---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Check the age of all replicas. Fails on problems. Read-only.
#
#   ansible-playbook pve.mobility.replication_audit
#   ansible-playbook pve.mobility.replication_audit -e output=replication.json -e rules_file=replication.rules.yml
#
# The token needs the feature audit.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   fail_on ([crit, failing, never]): states to fail on; also pending, warn and unknown
#   warn_after, crit_after (based on the schedule): ages such as 2h
#   guests (all): IDs, ranges or names, or conditions such as tags=web
#   bytes (false): show how many bytes are at risk
#   report: a file, .html, .md or .json
#   output: JSON file for monitoring, which keeps run durations for the trend
#   zfs_nodes (all nodes in the inventory): nodes to ask for replica datasets over SSH (list)
#   offsite_hosts (the group pve_offsite, if it exists): hosts whose offsite copies are listed over SSH
#   rules_file: file for prometheus-pve-exporter alerts, with a limit for each job
#   pve_notify_url: webhook for notifications (Slack, Mattermost, Gotify, ntfy and others)
#   pve_notify_fields: its extra fields, such as ntfy's topic or Telegram's chat_id (dictionary)
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Audit replication
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  vars:
    audit_fail_on: "{{ variables.given.fail_on }}"
    audit_output: "{{ variables.given.output and variables.given.output | expanduser | realpath }}"
    audit_rules: "{{ variables.given.rules_file and variables.given.rules_file | expanduser | realpath }}"
    audit_bad: >-
      {{ audit_copies.jobs | selectattr('state', 'in', audit_fail_on) | selectattr('enabled')
         + audit_copies.offsite | selectattr('state', 'in', audit_fail_on) }}
    audit_servers: "{{ audit_copies.offsite_unread if audit_fail_on else [] }}"
    audit_labels: "{{ audit_bad | map(attribute='label') | unique }}"
    audit_total: "{{ (audit_copies.jobs + audit_copies.offsite) | length }}"
    audit_problem: >-
      {% if audit_bad %}Problems with {{ audit_bad | length }} of {{ audit_total }} {{ 'copy' if audit_total == 1 else 'copies' }}:
      {{ audit_labels[:10] | join(', ') }}{{ ' and ' ~ (audit_labels | length - 10) ~ ' more' if audit_labels | length > 10 }}.
      {% endif %}{% if audit_servers %}The offsite copies on {{ audit_servers | join(', ') }} cannot be read:
      check SSH and zpool status there.{% endif %}
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        takes:
          fail_on: [crit, failing, never]
          warn_after:
          crit_after:
          guests: {}
          bytes: false
          report: ""
          output: ""
          zfs_nodes: []
          offsite_hosts: "{{ groups['pve_offsite'] | default([]) }}"
          rules_file: ""
      register: variables

    - name: Audit, and tell how it went
      block:
        - name: Check fail_on
          ansible.builtin.assert:
            that: audit_fail_on is subset(['pending', 'warn', 'unknown', 'never', 'failing', 'crit'])
            fail_msg: "fail_on is {{ audit_fail_on | join(',') }}: use only pending, warn, unknown, never, failing and crit."
            quiet: true

        - name: Look for earlier output
          ansible.builtin.stat:
            path: "{{ audit_output }}"
          delegate_to: localhost
          vars: {ansible_become: false}
          register: audit_earlier
          when: audit_output | length > 0

        - name: Read offsite copies
          pve.mobility.zfs_info:
            snapshots: all
          delegate_to: "{{ item }}"
          loop: "{{ variables.given.offsite_hosts }}"
          register: audit_offsite
          ignore_unreachable: true
          failed_when: false

        - name: Check all jobs
          pve.mobility.replication_info:
            guests: "{{ variables.given.guests }}"
            warn_after: "{{ variables.given.warn_after }}"
            crit_after: "{{ variables.given.crit_after }}"
            bytes: "{{ variables.given.bytes }}"
            previous: "{{ audit_output if audit_earlier.stat.size | default(0) else omit }}"
            report: "{{ variables.given.report or omit }}"
            zfs_nodes: "{{ variables.given.zfs_nodes if zfs_nodes is defined else omit }}"
            offsite: "{{ dict(audit_offsite.results | map(attribute='item') | zip(audit_offsite.results)) }}"
          register: audit_copies

        - name: Write the output for monitoring
          ansible.builtin.copy:
            content: "{{ audit_copies | dict2items | rejectattr('key', 'in', ['failed', 'changed', 'ansible_stats']) | items2dict | to_nice_json }}\n"
            dest: "{{ audit_output }}"
            mode: "0644"
          delegate_to: localhost
          vars: {ansible_become: false}
          changed_when: false
          check_mode: false
          when: audit_output | length > 0

        - name: Write alert rules to {{ audit_rules }}
          ansible.builtin.template:
            src: replication.rules.yml.j2
            dest: "{{ audit_rules }}"
            mode: "0644"
          delegate_to: localhost
          vars: {ansible_become: false}
          when: audit_rules | length > 0

        - name: Show the age of the copies
          ansible.builtin.debug:
            msg: "{{ lookup('ansible.builtin.template', 'replication_audit.txt.j2').splitlines() }}"

      always:
        - name: Send a notification about problems
          ansible.builtin.import_tasks: tasks/notify.yml
          vars:
            notify_failed: true
            notify_text: "{{ audit_problem | trim if audit_copies.jobs is defined else 'Replication could not be checked.' }}"
          when: audit_copies.jobs is not defined or (audit_bad + audit_servers) | length > 0

    - name: Make sure that there are no problems
      ansible.builtin.assert:
        that: (audit_bad + audit_servers) | length == 0
        fail_msg: "{{ audit_problem | trim }}{{ ' The reasons are shown above.' if audit_bad }}"
        quiet: true
