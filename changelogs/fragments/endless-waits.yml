---
bugfixes:
  - drain, rolling_upgrade, migrate - fail after an hour in which HA keeps trying a migration and nothing gets done. They waited for ever.
  - Options such as ``max_nodes`` no longer hide recorded work from 1.10.0, which then sent guests to the node.
  - A node stays drained if its guests were only shut down, or were started on another node.
  - rolling_upgrade role - the report counts the migrations of an interrupted run, or says that some are missing.
  - status - offers ``state=restored`` and your own playbook, and lists blocking work first. ``state=restored`` says what it did.
  - Errors name a node that has not joined the cluster, and the ``rate`` of a job behind which a drain gives up.
