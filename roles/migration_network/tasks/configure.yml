---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The only change of this role. It configures no network interface.
- name: Set type, network and limits of migrations
  pve.mobility.cluster_options:
    migration:
      type: "{{ migration_network_type }}"
      network: "{{ migration_network_network }}"
    replication: "{{ migration_network_replication | default(omit, true) }}"
    bwlimit: "{{ migration_network_bwlimit | default(omit, true) }}"
    # What would break every migration is never set without being accepted by its name.
    accept: "{{ migration_network_accept_list + (migration_network_proof.risks if migration_network_fail_on == 'never' else []) }}"
  register: migration_network_set

- name: Show the changes
  pve.mobility.role_output:
    text: |
      datacenter.cfg before: {{ migration_network_set.diff.before.splitlines() | join('; ') or 'no such settings' }}
      datacenter.cfg after:  {{ migration_network_set.diff.after.splitlines() | join('; ') }}
  when: migration_network_set.diff.before != migration_network_set.diff.after
