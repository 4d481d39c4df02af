---
minor_changes:
  - pve-lab scenario - ``converge.yml`` and the manual show how to test your own play, with the roles ``zfs_storage`` and ``migration_network``.
