---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Without ZFS, delete zfs_storage_standard. The play then skips that role.
zfs_storage_standard:
  tank: {pool: tank/vm, sparse: true}
zfs_storage_create_datasets: true

# Without a network for migrations, delete this variable. The play then skips that role.
migration_network_network: 10.10.0.0/24
