---
bugfixes:
  - >-
    zfs_storage, drain_storage - in a play for ``GROUP[0]``, the roles fail for what is left on the other nodes. Use
    ``hosts: localhost`` or ``run_once: true`` for the whole cluster, or name the host to work on it alone.
  - >-
    drain_storage - the role empties a shared storage with ``serial``, and fails if it still has disks of nodes that are not in the
    play. Use ``hosts: localhost`` or ``--limit``, or set ``drain_storage_require_empty`` to ``false``. In ``stays``, a disk on a shared
    storage has the node of its guest.
