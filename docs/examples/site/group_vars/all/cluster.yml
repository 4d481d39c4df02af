---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
zfs_storage_standard:
  tank: {pool: tank/vm, sparse: true}
zfs_storage_create_datasets: true

migration_network_network: 10.10.0.0/24

# A guest's storage must be on all nodes. Its replicas include its own node.
site_guests:
  - {name: web, storage: tank, node: pve1, replicas: [pve1, pve2]}
  - {name: db, storage: tank, node: pve2, replicas: [pve2, pve3]}
  - {name: build, storage: local-lvm, node: pve3}

site_replication_schedule: "*/15"
site_replication_rate: 100  # MB/s for each job
