---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - replication_job, replication_policy, the playbook replicate and the role replication - ``repair`` sets the volumes aside on
    which a job fails, runs it, and waits for a complete copy. ``discard`` deletes them instead. ``apply`` repairs with ``allow=repairs``.
  - replication_job - without ``replicas`` and ``target``, ``sync_now``, ``wait_for_sync`` and ``repair`` apply to the jobs that the guest has.
  - replication_job, replication_policy, replication_info, failover_info, drift_info, apply - replicas are judged by the datasets of
    their nodes if the inventory has these, with SSH as root. ``zfs_nodes`` of the two info modules limits that.
  - All commands that show a failing replication job print its cause and its cure.
  - preflight - new findings ``replica-incomplete`` and ``zfs-removed-job``.
  - api_access - the feature ``replication`` may write the record, so that ``status`` lists the volumes that a repair has kept.
bugfixes:
  - The audit, ``drain_storage`` and ``move_disk`` could advise ``pvesm free`` for a disk in use, on a directory or an LVM group that
    is shared without that mark, or for a volume that a guest uses by its path. They now need proof that nothing uses it.
  - A smaller set of replicas could remove the only complete copy, if the remaining one lacked a new or moved disk.
  - A failed move no longer calls a replica left behind, and does not deny leftovers that the token cannot list.
  - replication_job - ``wait_for_sync`` runs the job if the copy lacks a disk. A new job that would fail on old volumes is refused.
  - drift_info - a job that fails without a copy, a wiped target and a key that is not loaded are drift.
  - apply - a removal that has not happened is not counted as done.
  - The role replication does not count a guest that was migrating, or whose job fails without a copy.
  - rolling_upgrade - a node does not return to service before it has loaded the keys of its ZFS storages (``accept_checks=keys``).
  - A changed storage ID, and snapshots that replication brings from the original, raise no alarm about a replica.
  - offsite_restore - names the replicas of a restored guest, which may have newer data.
