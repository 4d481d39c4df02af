---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Manage the account
  pve.mobility.api_access:
    state: "{{ api_access_state }}"
    features: "{{ api_access_features }}"
    user: "{{ api_access_user }}"
    token: "{{ api_access_token }}"
    role: "{{ api_access_role }}"
    pools: "{{ api_access_pools }}"
    guests: "{{ api_access_guests }}"
    storages: "{{ api_access_storages }}"
    privsep: "{{ api_access_privsep }}"
    expire: "{{ api_access_expire }}"
    comment: "{{ api_access_comment }}"
    exclusive: "{{ api_access_exclusive }}"
    revoke: "{{ api_access_revoke }}"
    renew: "{{ api_access_renew }}"
    secret_file: "{{ api_access_secret_file or omit }}"
  register: api_access_result
  vars: {api_access_quiet: true}

- name: Show the privileges
  pve.mobility.role_output:
    text: "{{ lookup('ansible.builtin.template', 'report.txt.j2') }}"
