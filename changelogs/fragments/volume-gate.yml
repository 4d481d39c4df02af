---
bugfixes:
  - move_disk, drain_storage - up to 1.3.0, ``delete`` could destroy a disk that another guest uses. That is refused now (``disk-in-use``).
  - migrate, drain, rolling_upgrade - up to 1.3.0, a move could delete a local disk that another guest uses. That is refused now (``volume-in-use``).
  - replication_job, replication_policy - up to 1.3.0, a new job or a repair could make Proxmox VE delete the only copy of a disk that a restored
    guest lacks. It is refused now (``replica-stale-volume``), and ``repair`` sets that volume aside.
  - replication_job, replication_policy, recover_node, remote_migrate, import_vm, failover_drill - up to 1.3.0, a replica or a disk that another
    guest had attached could be overwritten or deleted.
  - replication_job, replication_policy - a repair checks again that the guest is on its node before old volumes go, and no longer renames the
    replica of a template under those of its linked clones.
  - recover_node - up to 1.3.0, a guest without its disks could be started from any volume of the same name, such as an old replica. Without
    evidence that it is the newest, ``accept_old_copy`` is needed now.
  - audit, drain_storage - up to 1.3.0, the disk of a guest that was created during the run could be called left over, with the command that deletes it.
  - audit, recover_node - the advice for a missing disk names the unused disks of the guest, which a restore can delete.
  - move_disk - with ``delete``, ``old_disks`` names the sources that earlier moves have kept.
