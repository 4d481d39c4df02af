---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
breaking_changes:
  - A replica is not deleted while the guest's node lacks or cannot read a disk. Restore the guest, or accept
    ``replica-only-copy``.
  - A replica that may have a failed node's last writes is not overwritten or deleted. Set it aside with ``repair``, or
    accept ``replica-newer-data``.
  - guest_layout - without ``node``, ``replicas`` that only differ by a failover are refused. Set ``node``.
  - guest_layout - without SSH, moving a disk off ZFS needs ``accept=zfs-snapshots-unknown``, because it deletes the
    source with its snapshots.
bugfixes:
  - A moved disk no longer takes the name of a missing one.
  - After a failover, tasks and ``status`` say to run ``recover_node`` before the dead node boots.
  - A replica stays until the disabled job that replaces it has run again.
  - replication_policy - old volumes of one guest no longer stop the others.
  - guest_layout - finishes an interrupted migration, and drops the stale pages that it has left.
