---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The intended differences from earlier releases. An entry covers its `kinds`, beside the release `from` and older ones,
# if all of its conditions hold:
#   shows                    a pattern for the line of this difference. Each entry has one
#   at_most                  the largest excess over the release: seconds, or a count. Each measured kind needs it
#   commands, options, says  a task of the checkout, and a pattern for what it has printed
#   after                    a pattern for what any task of the run has printed
#   along_with               a pattern for the line of any difference in the same run. GUEST is the VMID of this one
#   traits, release_was      words for the cluster and the login, and a pattern for why the release was wrong
# `page` is a phrase under "From <release>" in docs/docsite/rst/updating.rst. A mere warning needs none.

end of maintenance mode gives failback back:
  from: 1.9.0
  harm: Guests stay away from their preferred node, and their failback stays off.
  page: turns on the failback that a drain has turned off
  kinds: [settings]
  commands: [node_maintenance]
  traits: [no max_down]
  shows: '^HA failback of \d+ is 1, not 0'

a guest goes home once with its failback:
  from: 1.9.0
  harm: The same.
  page: turns on the failback that a drain has turned off
  kinds: [places, migrations, shutdowns]
  commands: [node_maintenance]
  traits: [no max_down]
  shows: '^\d+ of \d+, not|is on pve1, not'
  at_most: 1
  along_with: 'HA failback of GUEST is 1, not 0'

the way home is checked before failback is given back:
  from: 1.9.0
  harm: HA migrates a guest to a node that cannot run it.
  page: It checks them first, also by SSH
  kinds: [logins]
  commands: [node_maintenance]
  after: has turned off the failback
  shows: '^node_maintenance logs in'
  at_most: 4

the balancer stays off with a failback:
  from: 1.9.0
  harm: The balancer takes the guest home unchecked, and reboots a VM that is kept with a container.
  page: The balancer is paused until they are back
  kinds: [settings]
  commands: [node_maintenance]
  says: HA must not migrate .* back to|stay away until state=returned
  shows: '^crs of balancer'

a failback that stays off is named:
  from: 1.9.0
  harm: Nobody learns why guests stay away, and how to end that.
  kinds: [warnings]
  commands: [node_maintenance]
  after: has turned off the failback
  shows: "Warning: (HA must not migrate .* back to|The failback of .* is off|HA's balancer is paused)"
  at_most: 3

failback stays off for max_down:
  from: 1.9.0
  harm: HA shuts down together what the drain has kept apart.
  kinds: [warnings]
  commands: [node_maintenance]
  says: because HA would not obey max_down
  shows: 'Warning: (The guests of pve1 stay away until state=returned|The drain of pve1 has turned off)'
  at_most: 1

failback obeys no other limit:
  from: 1.9.0
  harm: HA exceeds a limit of the drain in silence.
  kinds: [warnings]
  commands: [node_maintenance]
  traits: [no max_down]
  shows: 'Warning: HA brings the guests back to pve1 by itself, and does not obey'
  at_most: 1

work may outlast its timeout:
  from: 1.9.0
  harm: A task fails after an hour for a reason that was known before.
  kinds: [warnings]
  commands: [migrate, move_disk]
  shows: 'may take \d+ h .*(but the task only waits|with a downtime of)'
  # Each of up to five items prints it, and has it in its result.
  at_most: 10

the size of a thin disk is only a warning:
  from: 1.9.0
  harm: A loop of replicas waits for hours beside an empty pool.
  kinds: [warnings]
  commands: [replication_job]
  shows: 'up to \d+ GiB needed for .* and the new replicas before it \(replica-space\)'
  # Each of up to five items but the first.
  at_most: 4

a replica lacks a disk that has moved onto ZFS:
  from: 1.9.0
  harm: A guest cannot fail over, and nobody knows.
  kinds: [warnings]
  commands: [move_disk]
  shows: 'has no replica on .* \(disk-replica-lost\)'
  # Each of up to five items.
  at_most: 5

a drain names what it has borrowed:
  from: 1.9.0
  harm: Somebody ends maintenance mode by hand, and the guests stay away.
  kinds: [warnings]
  commands: [drain]
  shows: 'Warning: The drain of pve1 has turned off'
  at_most: 1

an upgrade names the pause of the balancer:
  from: 1.9.0
  harm: A setting of the whole cluster changes in silence.
  kinds: [warnings]
  commands: [upgrade]
  traits: [balancer]
  shows: "Warning: HA's balancer is turned off for the whole cluster"
  at_most: 1

partners count against the limits:
  from: 1.9.0
  harm: A group exceeds a limit in silence.
  kinds: [warnings]
  commands: [migrate, return]
  traits: [partners]
  shows: 'does not obey parallel[\w, ]* \(ha-ignores-limits\); guests that an HA rule keeps together'
  at_most: 1

a guest that still runs is only a warning:
  from: 1.9.0
  harm: A play cannot check a guest before it shuts it down.
  kinds: [warnings]
  commands: [preflight]
  options: {mode: offline}
  release_was: mode is offline
  shows: "more of '(option-refused|space-unsure)'"
  at_most: 10

a partner is off:
  from: 1.9.0
  harm: A task succeeds although the container that HA took along is off.
  page: fails if one of them is off
  kinds: [fails]
  commands: [migrate]
  traits: [container partner, failing starts]
  shows: 'startup for container failed'
  release_was: is off after the migration of its group

no shutdown while a guest is off:
  from: 1.9.0
  harm: A loop leaves each of its guests off.
  page: shut down no further guest
  kinds: [fails, places, settings]
  commands: [migrate, move_disk]
  traits: [failing starts]
  says: is not shut down while .* is off
  shows: 'is not shut down while|is on pve\d, not pve\d, off|^(rootfs|unused disks) of'

a partner group fails as a whole:
  from: 1.9.0
  harm: The request for a partner takes along a guest whose migration was refused.
  page: If one member is refused or given up, all stay
  kinds: [places, settings]
  commands: [migrate]
  traits: [partners]
  says: only migrates together with
  shows: '^\d+ is on pve1, not|^job of \d+-\d+ is'

the link of a partner's node is read:
  from: 1.9.0
  harm: The estimate of a group ignores the slow link of a partner.
  page: Partners count against
  kinds: [logins]
  commands: [recover_node]
  traits: [partners]
  shows: '^recover_node logs in'
  at_most: 1

a failed partner group is left to the next run:
  from: 1.9.0
  harm: A drain shuts down again a guest that it has given up.
  page: If one member is refused or given up, all stay
  kinds: [warnings, logins]
  commands: [drain]
  traits: [partners]
  after: is tried again with its partners
  # The next run logs in to three nodes, and prints the warnings of its plan.
  shows: "^drain logs in|prints 1 more of '(replica-full-copy|ha-no-replica|no-backup)'"
  at_most: 3

a job names its risks to HA:
  from: 1.9.0
  harm: HA starts a guest where it has no replica, or a replica is never used.
  kinds: [warnings]
  commands: [replication_job]
  traits: [ha]
  shows: "more of '(ha-no-replica|replica-unused)'"
  # It is printed, and is in the result.
  at_most: 2

a member that fails once follows its partners:
  from: 1.9.0
  harm: A drain sends it to another node than its partners.
  page: A member that fails once follows the others
  kinds: [places]
  commands: [drain, node_maintenance]
  traits: [partners]
  after: is tried again with its partners
  shows: '^\d+ is on pve[2-9], not pve[2-9]$'

max_down keeps no guest away that lacks its tag:
  from: 1.9.0
  harm: Guests stay away from their preferred node, and their failback stays off.
  page: turns on the failback that a drain has turned off
  kinds: [settings, places, migrations, warnings]
  commands: [node_maintenance]
  # The guests of max_down are 220 and 221.
  shows: '^HA failback of 1\d\d is 1, not 0|^\d+ of 1\d\d, not|^1\d\d is on pve1, not|HA brings the guests back to pve1'
  at_most: 1
  along_with: 'HA failback of 1\d\d is 1, not 0'
