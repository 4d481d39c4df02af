---
bugfixes:
  - >-
    migrate, drain, rolling_upgrade, remote_migrate - a live move to LVM-thin counts with the full size of its disks, also with
    ``discard=on``. In 1.3.0 such a move could fill the pool, which halts the other VMs on it. Plans no longer count on space that a
    thin disk never took when its guest returns, and no longer advise ``accept=no-storage`` for such disks.
  - >-
    move_disk, drain_storage, apply - the disk of a running VM that goes from ZFS, LVM or another block device to LVM-thin counts with
    its full size. In 1.3.0 this could fill the pool too.
  - A move to a replica is refused if its pool is full, and warned of if the pool lacks its headroom.
  - A qcow2 volume on local LVM is refused for each offline move, also to a directory. The remedy no longer names a storage of the same type.
  - EFI disks, which stay thin, no longer get the warning ``thin-lost``.
minor_changes:
  - >-
    lab - simulates LVM-thin with its allocation, metadata, halted VMs, linked clones with plain volume IDs, ``lvs``, ``lvextend``, and the
    guest agent's ``fstrim``. Its state has format 7; older ones still open.
  - >-
    migrate, drain, rolling_upgrade, apply - the new option ``trim`` asks the guest agent to trim a VM whose live move has filled its disks on
    LVM-thin, and reports what that has freed. Without it, the result says what the moves have cost (``thin_space``). ``api_access`` has
    the feature ``trim`` for it.
  - >-
    New findings say before a guest is touched that a pool cannot take it - ``thin-metadata``, ``key-not-loaded`` and ``disk-no-size``.
    The audit names halted VMs (``guest-halted``) and thin pools that are nearly full (``thin-pool-full``). Snapshots have schema 5.
  - A move that has filled a pool names the pool, the VMs that QEMU has halted on it (``failure.halted``), and how to resume them.
