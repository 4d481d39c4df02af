---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The counterpart of drain.yml.
- name: Let the nodes take pods again
  kubernetes.core.k8s_drain:
    name: "{{ item.name }}"
    state: uncordon
  loop: "{{ pve_guests | selectattr('tags', 'contains', 'k8s') | selectattr('action', 'in', ['restart', 'shutdown']) }}"
