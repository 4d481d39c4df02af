---
minor_changes:
  - replication_job, replication_info, migrate, preflight - a task about one guest lists only that guest's ZFS snapshots.
bugfixes:
  - replication_job, replication_policy - print a warning once. A failed ``replication_job`` keeps the warnings about unknown and offline nodes.
