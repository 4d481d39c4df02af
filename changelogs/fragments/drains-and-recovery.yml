---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - recover_node - a successful run could leave a replication job enabled, which overwrote the dead node's last writes when it returned.
    That happened before HA had recovered a guest with two replicas, soon after a migration, and if a node did not list its jobs. The run
    now waits for HA and says where its guests are. It fails if it cannot read the jobs.
  - cluster_options, node_maintenance - no longer let HA migrate a guest over the data that a recovery keeps.
  - rolling_upgrade, drain_node - guests that prefer their node migrate within ``parallel`` and the other limits. Maintenance mode
    migrated them all at once, which could stop all such containers. A drain needs ``pinned=auto`` for that, and a token the feature ``ha``.
  - cluster_ready - an unfinished drain counts as a node that is away. A repeated play could shut down a VM whose replica was there.
  - drain_node - maintenance mode works again if the inventory lacks the node, and from a host that is not a node.
  - drain_node - a limit that HA does not obey no longer refuses the return of a token without the feature ``ha``. Nor does a guest that
    HA's balancer cannot send to the node.
  - drain_node - a refused return starts each guest that can run in maintenance mode, and names the others.
  - replication_job, migrate - without SSH, a ZFS volume that is larger than the used space of its storage counts as thin.
  - pve-lab - a node drops the state of a replication job whose guest has left, and ``auto-rebalance=0`` also exempts a guest's partners.
  - drain, migrate, rolling_upgrade - a migration that was requested from HA could overlap with another one, against ``parallel``.
  - drain, drain_node - a return warns of guests that stay away because HA or a user has taken them off the node.
  - cluster_info, pve-lab - a rehearsal has the updates of all packages that ``pveversion -v`` lists, such as corosync and microcode.
    Take the cluster snapshot again, and update ``pve-lab`` too.
  - pve-lab - a rehearsal prints one measured downtime for a guest, which includes its shutdown.
minor_changes:
  - The record of a drain that has paused HA's balancer has format 10. Older records still open.
  - drain, rolling_upgrade - the warning ``ha-ignores-limits`` names the limits that do not hold where HA migrates by itself.
    ``corosync-flooded`` counts those migrations as parallel.
