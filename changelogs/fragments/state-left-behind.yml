---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    audit, failover_check - report a storage or bridge that is not active on a node, a storage that is only marked as shared, and
    one that does not allow its content.
  - audit, replication_audit - report a job whose target has left the cluster, or whose removal waits for its target.
  - >-
    replication_job, replication_policy, migrate, move_disk - a copy that is known to fill a pool with other data is refused
    (``space-headroom``). ``replication_job`` and the playbook ``replicate`` take ``accept`` for that.
  - move_disk - warns if HA could no longer recover the guest, and refuses a disk whose replica would lack its pool or the space.
  - migrate - warns of pending changes with which the guest could not start on its target.
bugfixes:
  - >-
    migrate - admits a guest in the same way whether it is named, selected or one of several. With a selector, it did not wait for
    the memory of a VM that was leaving the target, and ran replication before its checks.
  - migrate, drain - refuse a ``target_storage`` after which each replication run would fail.
  - migrate - forks that ask for the same migration all succeed.
  - migrate, drain, rolling_upgrade - a VM with ``hugepages`` counts with all its memory.
  - failover_check, recover_node - count the disks that pending changes add or remove.
  - >-
    move_disk - refuses two moves after which each replication run failed, a disk that leaves shared storage for one other than
    ZFS, and the kept source of a disk with ``replicate=0``.
  - migrate, drain, rolling_upgrade - a bridge of the same name counts as missing if the nodes' addresses show that it leads to another network.
  - replication_job - a job that waits for its removal is removed with ``cleanup=keep`` or ``force``, and when its target has left the cluster.
  - lab - the removal of a job fails if its target has left the cluster, as in Proxmox VE.
