---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
zfs_storage_standard:
  tank: {pool: tank/vm, sparse: true}
zfs_storage_create_datasets: true

migration_network_network: 10.10.0.0/24

site_replication_schedule: "*/15"
site_replication_rate: 100  # MB/s for each job
