---
minor_changes:
  - zfs_storage and migration_network roles - print their findings as plain lines, not as a JSON list.
  - zfs_storage_info - return ``required``, the moves that the standard asks for, and ``unlisted``.
deprecated_features:
  - >-
    zfs_storage role - from version 2.0.0 on, ``zfs_storage_move_disks`` will not empty storages that the standard does not
    name. List such a storage with ``state: absent`` and ``move_to``.
bugfixes:
  - zfs_storage role and zfs_storage_info - accept disks on a storage that the standard does not name. They advised emptying ``local-zfs``.
  - zfs_storage and migration_network roles - read switches such as ``-e zfs_storage_allow_stop=false`` as booleans. The text counted as true.
