---
minor_changes:
  - zfs_storage role - ``zfs_storage_move_disks`` moves the disks and removes other IDs of a dataset. Shutdowns need ``zfs_storage_allow_stop``.
  - move_disk - with ``allow_stop``, a VM is shut down for a disk that cannot move while it runs, such as a TPM state. Its other disks move first.
bugfixes:
  - move_disk - snapshots get the new storage ID with their disk. Up to 1.3.0 they kept the old one, and replication failed. That needs SSH to the
    node, or accepting ``disk-snapshots-stay``.
  - zfs_storage role - ``--check`` lists the moves and shutdowns of the real run, and no longer advises deleting snapshots that can stay. Writing the
    plan no longer counts as a change.
  - move_disk, zfs_storage role - the cloud-init drive of a running VM needs ``allow_stop`` unless it is a file. The advice to keep its source could
    not work, because Proxmox VE always deletes it.
