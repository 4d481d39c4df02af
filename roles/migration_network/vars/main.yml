---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The nodes that --limit leaves out, with their hosts, and the hosts that the role may use.
migration_network_outside: "{{ migration_network_inventory.outside_limit | default({}) }}"
migration_network_online: "{{ migration_network_inventory.usable | default([]) | reject('in', migration_network_inventory.offline | default([])) }}"
migration_network_usable: "{{ migration_network_online | reject('in', migration_network_outside.values()) }}"

# On the command line, a list is text with commas.
migration_network_accept_list: "{{ migration_network_accept.replace(',', ' ').split() if migration_network_accept is string else migration_network_accept }}"
