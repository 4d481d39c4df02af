---
minor_changes:
  - drain, rolling_upgrade - guests that share a bridge without ports migrate to the same node.
  - move_disk, drain_storage, migrate, drain, remote_migrate, apply - warn if a disk can have no snapshots on its new storage, and
    name the format that avoids it (``snapshots-unsupported``).
  - drain_storage - without ``targets``, prefers a storage on which the guest can still take snapshots.
  - drain_storage - ``allow_stop`` also shuts a VM down for disks that cannot move while it runs, such as its TPM state, as in
    ``move_disk``.
bugfixes:
  - A migration is refused if it separates running guests that need a bridge without ports to reach each other. To continue, set
    ``accept=network-split``.
  - A migration is refused if it joins two such networks of the same name. To continue, set ``accept=network-joined``.
  - A migration is refused if the guest's bridge lacks its ports or its gateway address on the target. To continue, set
    ``accept=uplink-lost``.
  - A run is refused if it shuts down the last running guest of a negative affinity rule, and another one has failed. To continue,
    set ``accept=last-twin``.
  - migrate - the refusal for a container between LVM-thin and ZFS also names a way through a local storage.
  - lab - qcow2 volumes on LVM have the suffix ``.qcow2``, and are the default with ``snapshot-as-volume-chain``.
