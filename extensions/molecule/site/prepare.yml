---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Create the token of the example
  hosts: cluster
  gather_facts: false
  roles:
    - role: pve.mobility.api_access
      api_access_features: [everyday, standards, ha]
      api_access_secret_file: "{{ lab_info | dirname }}/mobility.secret"
      api_access_renew: true
