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

other nodes show whether a login that fails is the only one:
  from: 2.0.0
  harm: An encrypted disk is stored in clear text.
  page: if a failed read or login could hide
  kinds: [logins, warnings]
  commands: [migrate, move_disk, preflight, replication_job]
  shows: logs in to .*, not \[.+\]|more of 'Checks that need the shell of'
  at_most: 5

these logins take their timeouts:
  from: 2.0.0
  harm: An encrypted disk is stored in clear text.
  page: if a failed read or login could hide
  kinds: [slower]
  commands: [replication_job]
  along_with: logs in to
  shows: takes
  at_most: 100

a disk move says that it may not run the jobs:
  from: 2.0.0
  harm: No other node has the moved disk.
  kinds: [warnings]
  commands: [move_disk]
  shows: more of 'The moved disks of have no'
  at_most: 1

check mode knows the privilege that 8.4 asks for:
  from: 2.0.0
  harm: Check mode is green, and the run fails.
  page: a token that may not change replication jobs is refused before any change
  kinds: [fails]
  commands: [replication_job]
  shows: Datastore\.Allocate on /storage is needed

HA may choose the node of a replica that is to go:
  from: 2.0.0
  harm: HA recovers the guest on a node without its disks, and it stays off.
  page: if HA could afterwards choose a node without the guest's disks
  kinds: [fails]
  commands: [replication_job]
  shows: but afterwards it may choose .* \(ha-failover-lost\)

a disk move waits for the replicas of an HA-managed guest:
  from: 2.0.0
  harm: HA cannot recover the guest until the next scheduled run.
  page: waits for them if HA manages the guest
  kinds: [slower]
  commands: [move_disk]
  shows: move_disk takes
  at_most: 90
