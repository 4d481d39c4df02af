---
minor_changes:
  - >-
    rolling_upgrade, node_restart, cluster_ready - no node reboots during a task that this would damage, such as a disk move or
    a migration to it. The new check ``tasks`` is accepted with ``accept_checks=tasks``.
  - >-
    rolling_upgrade - refuses before the first guest migrates if it would stop halfway, for a DKMS module without headers,
    ``systemd-boot`` from 8 to 9, or a new major release of Ceph. The message names the value of ``accept_checks``.
bugfixes:
  - >-
    rolling_upgrade, cluster_ready - a node that no longer lists a storage after its update counted as healthy. An upgrade also
    notices a service that is gone, and missing DKMS modules without a reboot (``accept_checks=storages:NAME``,
    ``services:NAME``, ``dkms:NAME``).
  - >-
    drain - no longer stops at the lock of a backup after it has waited for a replication, or at that of a migration that ended
    while the cluster was read.
