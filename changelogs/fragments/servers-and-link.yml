---
minor_changes:
  - >-
    drain, rolling_upgrade, migrate, move_disk, drain_storage - refuse to switch off a node or a guest that serves the storage of
    running guests (``storage-server``).
    In 1.3.0 those guests lost their disks meanwhile. ``failover_check`` and the audit know such storages too.
  - api_access - the feature ``servers``, which is part of ``everyday``, lets a drain ask VMs for their addresses.
  - Drains and upgrades read the speed of the link over SSH for their plans. All playbooks that move guests take ``link_mbit``.
  - Plans warn if long copies share corosync's only link while HA is armed, and name a ``bwlimit`` (``corosync-flooded``).
