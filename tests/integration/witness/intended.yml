---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The intended differences from earlier releases. An entry covers its `kinds`, beside the release `from` and older ones,
# if all of its conditions hold:
#   commands, options, says  a task of the checkout, and a pattern for what it has printed
#   after                    a pattern for what any task of the run has printed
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

the way home is checked before failback is given back:
  from: 1.9.0
  harm: HA migrates a guest to a node that cannot run it.
  page: checks their way home first
  kinds: [logins]
  commands: [node_maintenance]
  after: has turned off the failback

the balancer stays off with a failback:
  from: 1.9.0
  harm: The balancer takes the guest home unchecked, and reboots a VM that is kept with a container.
  page: keeps failback and the balancer off
  kinds: [settings]
  commands: [node_maintenance]
  says: HA must not migrate .* back to
  shows: '^crs of balancer'

partners are followed:
  from: 1.9.0
  harm: A task succeeds while a partner is on its way, or all groups with a container are down together.
  page: waits for the HA partners
  kinds: [slower, logins]
  commands: [migrate, drain, return, recover_node, upgrade]
  traits: [partners]
  says: 'ha-partners|along with|→ pve1 done'

a partner is off:
  from: 1.9.0
  harm: A task succeeds although the container that HA took along is off.
  page: fails if one of them is off
  kinds: [fails]
  commands: [migrate]
  traits: [container partner, failing starts]
  release_was: is off after the migration of its group

no shutdown while a guest is off:
  from: 1.9.0
  harm: A loop leaves each of its guests off.
  page: shut down no further guest
  kinds: [fails, places, settings]
  commands: [migrate, move_disk]
  traits: [failing starts]
  says: is not shut down while .* is off

failback would undo the migration:
  from: 1.8.0
  harm: HA migrates the guest on at once, and restarts a container twice.
  page: block a migration that HA's failback would undo
  kinds: [fails, places, settings]
  commands: [migrate, preflight]
  says: 'would migrate it away .* \(ha-preferred-node\)'

an option does not work for one guest of a list:
  from: 1.8.0
  harm: A list ends half migrated, for a reason that was known before.
  page: If an option does not work for one guest of a selection, none is migrated
  kinds: [places, settings, key]
  commands: [migrate]
  says: 'guests did not migrate: .*(was not tried, because|the HA manager ignores|containers cannot migrate live)'
  shows: '^(?!the result)|lacks guests\[\]\.failure\.seen_at'

link speeds are read:
  from: 1.8.0
  harm: A long copy floods the link of corosync without a warning, and HA fences the node.
  page: read the speed of the links by SSH
  kinds: [logins]
  commands: [migrate]
  traits: [ha]
  # No node twice: a loop must not repeat its logins.
  shows: '^(?![^\]]*(pve\d)[^\]]*\1)'

link speeds are read before an option is refused:
  from: 1.8.0
  harm: The same. One reading serves all checks of a task.
  page: read the speed of the links by SSH
  kinds: [logins]
  commands: [migrate]
  says: the HA manager ignores

first copies of other jobs count:
  from: 1.8.0
  harm: A loop of replicas fills the pool.
  page: It refuses a replica that cannot fit beside them
  kinds: [fails]
  commands: [replication_job]
  shows: 'and the new replicas before it \(replica-space\)'

preflight reads what a run would read:
  from: 1.8.0
  harm: A play passes its check without a warning that the migration then prints.
  page: preflight also asks the nodes
  kinds: [logins]
  commands: [preflight]
  traits: [inventory]

a drain borrows failback:
  from: 1.8.0
  harm: HA migrates the guests that prefer the node all at once, to targets that were not checked.
  page: turn off the failback of guests that prefer the node
  kinds: [logins]
  commands: [drain]
  options: {pinned: auto}
  traits: [no ssh]
  says: has turned off the failback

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

a job that cannot be held fails the recovery:
  from: 1.8.0
  harm: The run succeeds, and replication overwrites the last data when the node returns.
  page: it fails if the token may not disable such a job
  kinds: [fails]
  commands: [recover_node]
  shows: 'Datastore.Allocate on /storage \(PUT /cluster/replication/'
  release_was: 'lost: no volume has'

link speeds are read for the way home:
  from: 1.8.0
  harm: A long copy floods the link of corosync without a warning, and HA fences the node.
  page: read the speed of the links by SSH
  kinds: [logins]
  commands: [recover_node]
  options: {state: returned}
  traits: [ha, inventory]
  says: '→ pve1 done'

a job that cannot be held comes before a guest that cannot be recovered:
  from: 1.8.0
  harm: The failure only names that guest, and replication overwrites the last data of another when the node returns.
  page: it fails if the token may not disable such a job
  kinds: [fails, key]
  commands: [recover_node]
  traits: ['8.4']
  says: 'Keep pve1 off until this succeeds|cannot be recovered'
  along_with: lacks held
  release_was: cannot be recovered
