---
minor_changes:
  - drain, rolling_upgrade, migrate, move_disk - a guest that is shut down is judged with its pending changes. The plan names
    them (``pending-changes``), and the time after which HA kills a VM (``ha-shutdown-limit``).
  - drain, rolling_upgrade, migrate - warn if ``max_down`` cannot tell when a guest has booted (``max-down-unproven``).
  - rolling_upgrade - with ``pinned=auto``, the controller and the gateway of the nodes reboot with their node if they cannot
    migrate live.
  - cluster_info, upgrade_plan - cluster snapshots and plans have format 6. Older files still open.
bugfixes:
  - A run that would shut down its own controller is refused. To continue, set ``accept=controller-stops``.
  - A run that would shut down the gateway of the nodes or its controller, and then has to start it again, is refused. In an
    upgrade, use ``pinned=auto`` and ``onboot``. Otherwise set ``accept=connection-cut``.
  - A run is refused if a guest that it shuts down could not start again on its node, for example because its ISO was
    deleted. To continue, set ``accept=cannot-start``.
  - A run is refused if ``ha-rebalance-on-start`` could migrate a guest that stays to a node where it lacks a device or files.
    To continue, set ``accept=ha-rebalance``.
  - A restart migration is refused if the target lacks a cloud-init snippet or a hook script, also if the token cannot see
    whether it does. To continue, set ``accept=snippet-local`` or ``accept=hookscript-local``.
  - A running guest is not migrated to a node on which its mapped device is not plugged in. To continue, set
    ``accept=mapping-invalid``.
  - A restart migration is refused if it leaves a directory of the node behind. To continue, set ``accept=virtiofs-data``, or
    ``accept=node-setting`` for ``lxc.mount.entry``.
  - A restart migration is refused if a pending change adds a device or a bind mount of the node. Revert the change, or
    accept the finding that is named.
  - remote_migrate - the restart migration of a container that serves a storage is refused. To continue, set
    ``accept=storage-server``.
  - A deleted ISO (``volume-missing``) is also found on local storage, and by tokens without ``Datastore.Allocate``.
