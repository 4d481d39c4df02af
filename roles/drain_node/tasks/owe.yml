---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# From here on, some run has to run after_drain for drain_node_guests.
- name: Remember the guests for the hook after the drain
  pve.mobility.drain_hooks:
    step: add
    guests: "{{ drain_node_guests }}"
    node: "{{ drain_node_name }}"
    record: "{{ drain_node_record or omit }}"
    journal: "{{ drain_node_journal or omit }}"
  vars: {drain_node_quiet: true}
