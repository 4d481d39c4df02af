---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Storages created, changed and removed, and every way in which that is refused.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    local: {type: dir, path: /var/lib/vz, content: "images,rootdir,vztmpl,iso,backup,snippets", prune-backups: keep-all=1}
  zfs_pools:
    tank: {size: 10G}
replay:
  - storage-create-noperm
  - storage-create-dir-ok
  - storage-create-dir-ok2
  - storage-create-shared-dir
  - storage-create-missing-path
  - storage-create-relative-path
  - storage-create-unknown-param
  - storage-create-param-of-other-type
  - storage-create-bad-content
  - storage-create-bad-node
  - storage-create-bad-nodes-format
  - storage-create-missing-dir-path
  - storage-create-is-mountpoint
  - storage-create-zfspool-no-pool
  - storage-create-zfspool-ok
  - storage-create-zfspool-no-dataset
  - storage-create-zfspool-missing-pool-param
  - storage-get-one
  - storage-get-zfspool
  - storage-update-ok-digest
  - storage-update-digest-mismatch
  - storage-update-digest-bad-format
  - storage-update-fixed-option
  - storage-update-type
  - storage-update-delete-and-set
  - storage-update-delete-required
  - storage-update-delete-not-set
  - storage-update-delete-unknown
  - storage-update-unknown
  - storage-update-nothing
  - storage-delete-unknown
  - node-storage-status
  - node-storage-status-zfs-ok
  - node-scan-zfs
