---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
breaking_changes:
  - replication_policy - ``ha=create`` names no node without a copy, so it waits for a guest's first one. If that times
    out, run it again.
  - A task is refused if a guest could afterwards start on no other node, as without its VNet. Choose another replica.
bugfixes:
  - Our HA rules grow by each working replica, keep priorities, survive failed and concurrent writes, and stay if you
    have narrowed them.
  - A stopped rival no longer hides a node that HA may choose.
  - A replica inherits the schedule and rate of the one that it replaces.
  - guest_layout - keeps a guest on its node from the move to ZFS until its first copy, replicates what has moved if a
    move fails, and counts the replicas of other forks.
  - guest_layout - no longer refuses a cloud-init drive, a disk of half the pool, or a guest's own unused disk.
  - apply - no longer fails for its own migration.
