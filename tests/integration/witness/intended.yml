---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The intended differences from earlier releases. An entry covers its `kinds`, beside the release `from` and older ones,
# if all of its conditions hold:
#   shows                    a pattern for the line of this difference. Each entry has one
#   at_most                  the largest excess over the release: seconds, or a count. Each measured kind needs it
#   commands, options        a task of the checkout
#   along_with               a pattern for the line of any difference in the same run. GUEST is the VMID of this one
#   traits, release_was      words for the cluster and the login, and a pattern for why the release was wrong
# No condition goes by what the checkout has printed: it would excuse itself.
# `page` is a phrase under "From <release>" in docs/docsite/rst/updating.rst. A mere warning needs none.

max_down gives the failback of VMs back:
  from: 1.10.0
  harm: VMs stay away from their preferred node, although HA would migrate them live.
  page: lets HA bring VMs home after a drain with max_down
  kinds: [settings]
  commands: [node_maintenance]
  traits: [max_down]
  # The guests of max_down are 220 and 221.
  shows: '^HA failback of 1\d\d is 1, not 0'

such a VM goes home once:
  from: 1.10.0
  harm: The same.
  page: lets HA bring VMs home after a drain with max_down
  kinds: [places, migrations]
  commands: [node_maintenance]
  traits: [max_down]
  shows: '^\d+ of \d+, not|is on pve1, not'
  at_most: 1
  along_with: 'HA failback of GUEST is 1, not 0'

its way home is checked first:
  from: 1.10.0
  harm: HA migrates a VM to a node that cannot run it.
  page: lets HA bring VMs home after a drain with max_down
  kinds: [logins]
  commands: [node_maintenance]
  traits: [max_down]
  shows: '^node_maintenance logs in'
  at_most: 3

the warnings say which guests stay away, and which limits the others lose:
  from: 1.10.0
  harm: The warning speaks of all guests.
  kinds: [warnings]
  commands: [node_maintenance]
  traits: [max_down]
  shows: "more of '(The containers of stay away until|HA brings the guests back to)'"
  at_most: 1

the printed command turns maintenance mode on:
  from: 1.10.0
  harm: HA's balancer fills the node again.
  page: repeats maintenance and the limits
  kinds: [logins]
  commands: [drain, return]
  traits: [resumed]
  release_was: is not in maintenance mode
  shows: '^(drain|return) logs in'
  at_most: 4

the printed command has the limits and the mode, and so their warnings:
  from: 1.10.0
  harm: A resumed drain exceeds its limits.
  kinds: [warnings]
  commands: [drain]
  traits: [resumed]
  shows: "more of '(ha-ignores-limits|The drain of has turned off)'"
  at_most: 1
