---
minor_changes:
  - audit - reports ``link-speed`` and ``link-mtu`` if ``migration_network_min_speed`` or ``migration_network_min_mtu`` is set.
  - migration_network_info - checks links with ``min_speed`` and ``min_mtu``; ``node_identity_info`` reads their speed with ``links``.
  - zfs_storage_info - ``assume_created`` judges the cluster as it will be when the missing datasets are created.
