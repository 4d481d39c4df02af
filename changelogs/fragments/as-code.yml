---
minor_changes:
  - export, drift, apply - new playbooks that write a cluster to a file of variables, compare it with that file, and
    repair it, with the modules ``export_info``, ``drift_info`` and ``apply``.
  - replication_policy, replication role - ``per_replica`` gives each replica of a guest its own settings, and
    ``skip_freeze`` takes snapshots without freezing.
  - zfs_storage_info, zfs_storage role - a standard may list two IDs of one dataset, which is reported as ``storage-twice``.
bugfixes:
  - lab - a replication run deletes a replica whose volume ID the guest no longer has, as Proxmox VE does.
