---
bugfixes:
  - >-
    migrate, drain, rolling_upgrade, remote_migrate - a live move to LVM-thin counts with the full size of its disks, also with
    ``discard=on``. In 1.3.0 such a move could fill the pool, which halts the other VMs on it. Plans no longer count on space that a
    thin disk never took when its guest returns, and no longer advise ``accept=no-storage`` for such disks.
  - >-
    move_disk, drain_storage, apply - the disk of a running VM that goes from ZFS, LVM or another block device to LVM-thin counts with
    its full size. In 1.3.0 this could fill the pool too.
minor_changes:
  - >-
    lab - simulates LVM-thin with its allocation, metadata, halted VMs, linked clones with plain volume IDs, ``lvs``, ``lvextend``, and the
    guest agent's ``fstrim``. Its state has format 7; older ones still open.
