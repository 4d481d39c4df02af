---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
zfs_storage_nodes: [auto]
zfs_storage_repair: true
zfs_storage_move_disks: false
zfs_storage_allow_stop: false
zfs_storage_create_datasets: false
zfs_storage_dataset_properties: {}
zfs_storage_capacity_warn: 80
zfs_storage_recent: 10
zfs_storage_accept: []
zfs_storage_fail_on: block
zfs_storage_plan: ""
