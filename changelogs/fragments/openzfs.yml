---
minor_changes:
  - offsite_restore - restores several guests by the usual selectors or ``all``, with one result for all of them. ``start``
    starts them in their order and proves that they boot.
  - offsite_info - lists the copies of all guests, with names, tags and sizes.
  - failover_drill - says beforehand how old the copies can get, and runs the jobs after its clean-up. The audits name a
    forgotten drill (``replica-drill``).
  - replication_job, replication_policy - check the space for new replicas on both sides (``replica-space``,
    ``space-source``). A job whose data cannot fit is not created.
  - preflight - reports ZFS pools of which 80 per cent are used or reserved (``zfs-pool-full``).
  - lab - ZFS pools can be a raidz, and have permanent data errors.
bugfixes:
  - Moves, drains and restores count what small blocks take on a raidz and what thick volumes reserve, and say when the
    layout of a pool is unknown.
  - preflight, replication_info - report pools with permanent data errors, also those of offsite servers.
  - zfs_info - a property that keeps a snapshot tool away, such as ``com.sun:auto-snapshot=false``, no longer counts as that tool.
  - failover_drill - no longer claims that replication continues during a drill. Only the first run of a job works while
    its replica is cloned.
  - failover_drill - clones of containers have ACLs and a size limit.
  - offsite_restore - restores a container that has filled its disk or takes more space on a raidz, and grows that disk.
  - offsite_restore - volumes are thick again on thick storage. One whose reservation does not fit is reported.
