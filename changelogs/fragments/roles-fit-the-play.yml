---
minor_changes:
  - rolling_upgrade role - set ``rolling_upgrade_result`` for each host.
  - rolling_upgrade role - print far fewer tasks with Ansible's default output, and end with the summary.
bugfixes:
  - >-
    rolling_upgrade role - upgrade only the nodes of the batch if ``serial`` or ``--limit`` leaves out nodes of the play.
    It rebooted all nodes, before their ``pre_tasks`` had run. With ``serial``, each batch writes its own reports.
  - rolling_upgrade role - report each upgraded node as changed. Only one host notified its handlers.
  - >-
    drain_storage, migration_network and zfs_storage roles - obey ``--limit`` in a play for nodes. They moved disks, measured
    and created datasets on the other nodes too. ``zfs_storage_move_disks`` refuses such a limit.
  - roles - work in each batch of ``serial``. A second batch with several hosts took the result of the first.
