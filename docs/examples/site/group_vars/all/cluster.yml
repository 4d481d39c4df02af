---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# To manage ZFS storages, uncomment these variables, and describe yours. Without them, the play skips that role.
# zfs_storage_standard:
#   tank: {pool: tank/vm, sparse: true}
# zfs_storage_create_datasets: true

# The same holds for the migration network.
# migration_network_network: 10.10.0.0/24
