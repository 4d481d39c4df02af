---
minor_changes:
  - migrate, move_disk, drain_storage, apply - check mode prints the data, the time and the downtime. A run prints for how long each guest was down.
  - migrate, move_disk, drain, drain_storage, apply, rolling_upgrade - a guest that is off for a long copy gets the link to itself,
    with any value of ``pinned`` and on the way back too.
  - migrate, drain, drain_storage, apply, rolling_upgrade, remote_migrate - no further move or import starts once three guests have failed
    with the same error.
  - migrate - the new return value ``mirrored``, the progress and the reports say when local disks keep a VM paused for longer than ``downtime_ms``.
bugfixes:
  - migrate - no longer crashes if a proxy answers a request with a page. All modules repeat such a read once the API has answered.
  - drain, migrate, apply, rolling_upgrade - a migration whose task somebody has stopped is not started again.
  - The error of a failed task has its last lines that are not progress, such as the reason why QEMU did not start.
  - rolling_upgrade - a run that resumes also checks the packages of a node on which the earlier run had failed.
  - rolling_upgrade, drain_node - summaries count the migrations of HA maintenance mode, and of HA's failback.
