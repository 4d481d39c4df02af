---
minor_changes:
  - playbooks - each notification begins with ``Failed`` and the reason, or with ``OK``. Playbooks that stop early send one too.
  - checks - ``replica-fuse`` warns that replication can hang a container with FUSE.
  - checks - if a container can only change its type of storage by way of another one, ``format-mismatch`` names that way.
bugfixes:
  - migrate, move_disk - with a home folder on NFS, forks deleted each other's claims, and could break ``max_down``.
  - recover_node, failover_info - the loss of data was too small if the dead node had come back briefly.
  - replication_audit - a line of the job's log was given as the cause when the target was off.
  - checks - replication is no longer advised for guests that are not on ZFS.
