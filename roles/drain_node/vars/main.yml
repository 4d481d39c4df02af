---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
drain_node_typed: "{{ drain_node_host or drain_node_name }}"
# The node may be typed in another letter case than the inventory has.
drain_node_delegate: "{{ groups.all | select('match', '(?i)' ~ drain_node_typed | regex_escape ~ '$') | first | default(drain_node_typed) }}"
