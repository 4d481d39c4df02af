---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Sends notify_text, which may be about the node or storage notify_subject, to the webhook pve_notify_url, if there is one.
# It begins with whether the work has failed (notify_failed), and why, which callback_plugins/failures.py has noted.
# Proxmox VE's own notifications cannot be used: its API only sends a test message.
# The fields suit Slack, Mattermost, Gotify, ntfy and Telegram. pve_notify_fields adds others.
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
    ansible_become: false
    notify_why: "{{ lookup('ansible.builtin.env', 'PVE_MOBILITY_FAILURE_' ~ inventory_hostname | replace('=', '_')) }}"
    notify_plain: >-
      {{ notify_text | pve.mobility.chat_message(cluster=[notify_cluster.name | default(''), inventory_hostname],
         api_host=pve_api_host | default(''), subject=notify_subject | default(''),
         failed=notify_failed | default(none), why=notify_why) }}

- name: Report a notification that was not sent
  ansible.builtin.debug:
    msg: "The notification was not sent (HTTP status {{ notify_sent.status }}). Check pve_notify_url."
  when: notify_sent.status | default(200) not in [200, 201, 202, 204]
