---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The nodes that --limit leaves out, with their hosts, and the hosts that the role may use.
migration_network_outside: "{{ migration_network_inventory.outside_limit | default({}) }}"
migration_network_usable: "{{ migration_network_inventory.usable | default([]) | reject('in', migration_network_outside.values()) }}"
