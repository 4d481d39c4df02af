---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Sends notify_text to the webhook pve_notify_url, if there is one. Proxmox VE's own notifications cannot be used: its API
# only sends a test message. The fields suit Slack, Mattermost, Gotify, ntfy and Telegram. pve_notify_fields adds others.
# Nobody is notified of a rehearsal on a simulated cluster, for which pve-lab sets PVE_MOBILITY_REHEARSAL.
- name: Read the name of the cluster
  pve.mobility.cluster_info:
    subset: [cluster]
  delegate_to: localhost
  register: notify_cluster
  failed_when: false
  when: &wanted pve_notify_url | default('', true) != '' and not lookup('ansible.builtin.env', 'PVE_MOBILITY_REHEARSAL')

- name: Send a notification
  ansible.builtin.uri:
    url: "{{ pve_notify_url }}"
    method: POST
    body_format: json
    body: "{{ {'text': notify_plain, 'message': notify_plain} | combine(pve_notify_fields | default({})) }}"
    status_code: [200, 201, 202, 204]
  delegate_to: localhost
  # The address may contain a secret.
  no_log: true
  register: notify_sent
  failed_when: false
  when: *wanted
  vars:
    # A cluster that does not answer is known by its host in the inventory, or by its API host.
    notify_name: >-
      {{ notify_cluster.name | default(inventory_hostname if inventory_hostname != 'localhost' else '', true)
         or [pve_api_host | default(lookup('ansible.builtin.env', 'PVE_MOBILITY_HOSTS') or lookup('ansible.builtin.env', 'PROXMOX_HOST'))]
         | flatten | first }}
    notify_named: "{{ '' if ' of ' ~ notify_name ~ ':' in notify_text else 'Cluster ' ~ notify_name ~ ': ' }}{{ notify_text | trim }}"
    # The chats share no way to escape markup, so mentions, links and emphasis get characters that only look alike.
    notify_plain: >-
      {{ notify_named | replace('<', '‹') | replace('](', '] (') | replace('*', '∗') | replace('`', 'ˋ') | replace('~', '∼')
         | regex_replace('(?<![A-Za-z0-9])@', '＠') | regex_replace('(?<![A-Za-z0-9])_', 'ˍ') }}

- name: Report a notification that was not sent
  ansible.builtin.debug:
    msg: "The notification was not sent (HTTP status {{ notify_sent.status }}). Check pve_notify_url."
  when: notify_sent.status | default(200) not in [200, 201, 202, 204]
