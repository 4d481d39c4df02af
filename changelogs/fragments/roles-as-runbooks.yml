---
minor_changes:
  - rolling_upgrade, zfs_storage, migration_network - each step is a task with its own name. For short output, use the callback
    ``pve.mobility.changes``.
  - api_access, drain_storage, offsite_copies, replication - the roles print their reports as lines, not as JSON lists.
  - roles - a refusal in your own play no longer repeats the printed plan in ``failure.plan`` and ``failure.diff``.
    The module ``drain`` still returns both.
bugfixes:
  - rolling_upgrade, drain_node - run your hook even if the role has a file of the same name. The role ran its own file instead,
    and could reboot a node that the hook would have protected.
  - rolling_upgrade - if several nodes enter the role, upgrade only those. A node that ``hosts`` or ``when`` excluded was rebooted too.
  - rolling_upgrade - refuse hosts that would run one upgrade side by side, because of the strategy ``free`` or of different variables.
  - rolling_upgrade - report a change for an upgraded node that has not entered the role, also in a resumed run.
  - rolling_upgrade - stop the later batches after a failure, also if the play has another ``order``.
  - roles - in your own play, advice names the variable of the role, such as ``drain_node_pinned=auto``.
  - roles - do not overwrite ``item`` when they are included in a loop.
  - all roles except offsite_copies - treat the keyword ``check_mode`` like ``--check``.
  - zfs_storage, migration_network, replication - accept ``-e zfs_storage_accept=ID``, ``-e migration_network_accept=ID`` and
    ``-e replication_repair=true``.
  - all modules - print plans and progress to standard error if the callback prints JSON, so that standard output stays valid.
