---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The intended differences from earlier releases. An entry covers its `kinds`, beside the release `from` and older ones,
# if all of its conditions hold:
#   commands, options, says  a task of the checkout, and a pattern for what it has printed
#   shows, along_with        patterns for the line of this difference, and for that of any in the same run
#   traits, release_was      words for the cluster and the login, and a pattern for why the release was wrong
# `page` is a phrase under "From <release>" in docs/docsite/rst/updating.rst.

end of maintenance mode gives failback back:
  from: 1.9.0
  harm: Guests stay away from their preferred node, and their failback stays off.
  page: gives back what the drain of that node has borrowed
  kinds: [places, settings, migrations, shutdowns]
  commands: [node_maintenance]
  shows: '^of |is on pve1, not|^HA failback of \d+ is 1, not 0'
  along_with: 'HA failback of \d+ is 1, not 0'

failback would undo the migration:
  from: 1.8.0
  harm: HA migrates the guest back at once, and restarts a container twice.
  page: block a migration that HA's failback would undo
  kinds: [fails]
  commands: [migrate, preflight]
  shows: '\(ha-preferred-node\)'

preflight refuses what migrate refuses:
  from: 1.8.0
  harm: A play passes its check, and then fails at the migration.
  page: preflight refuses the options that migrate refuses
  kinds: [fails]
  commands: [preflight]
  shows: '^(?!.*mode is offline).*\(option-refused\)'

recovery waits for HA:
  from: 1.8.0
  harm: A guest that HA recovers later is missed, and replication overwrites its last data.
  page: The run now waits for HA
  kinds: [slower]
  commands: [recover_node]
  traits: [ha]
  options: {powered_off: [pve1]}
