---
minor_changes:
  - The audit and ``failover_check`` warn of a ``zfs receive`` that still waits for a dead node (``zfs-waiting-receiver``). ``zfs_info``
    returns ``receivers``, and ``failover_info`` returns ``ask_nodes``.
  - The lab's ZFS knows holds, clones, reservations, ``refquota``, keys, full pools and waiting receivers.
bugfixes:
  - recover_node - ends each ``zfs receive`` that still waits for the dead node. Otherwise Proxmox VE would later roll the
    disk back while the guest runs.
  - recover_node - ``discard`` no longer destroys an old disk that only has the name of a disk of the guest.
  - recover_node - the plan reports holds, clones and keys that are not loaded. Newer data is also kept on encrypted
    pools, and a second attempt does not copy it again.
  - recover_node - the space for kept data is right for thick volumes and linked clones, and for several guests together.
    Access times in the replica of a container are not kept.
  - recover_node - ``state=returned`` checks the space before it renames a disk, removes the reservation of kept volumes,
    and moves the other guests home if one cannot go.
