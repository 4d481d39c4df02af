---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
offsite_copies_wanted: "{{ offsite_copies_cluster.guests | rejectattr('template') | list }}"
offsite_copies_found: >-
  {{ offsite_copies_checked.offsite | selectattr('dataset', 'eq', offsite_copies_dataset)
     | selectattr('name', 'eq', offsite_copies_name) }}
offsite_copies_nodes: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('offsite_copies_identity.node', 'defined')
     | map(attribute='offsite_copies_identity.node') }}
offsite_copies_results: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('offsite_copies_jobs.steps', 'defined')
     | map(attribute='offsite_copies_jobs') }}
offsite_copies_steps: "{{ offsite_copies_results | map(attribute='steps') | flatten }}"
offsite_copies_failed: "{{ offsite_copies_results | map(attribute='failed_steps') | flatten }}"
offsite_copies_complete: "{{ offsite_copies_found | selectattr('copies') | rejectattr('uncopied') }}"
offsite_copies_none: >-
  {{ offsite_copies_wanted | rejectattr('vmid', 'in', offsite_copies_complete | map(attribute='guest'))
     | rejectattr('vmid', 'in', offsite_copies_failed | map(attribute='vmid')) }}
