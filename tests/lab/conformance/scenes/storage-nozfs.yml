---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Storages before ZFS was there: the definitions as the recording found them.
cluster:
  nodes:
    pve1: {address: 10.99.0.11, zfs_installed: false}
    pve2: {address: 10.99.0.12, zfs_installed: false}
    pve3: {address: 10.99.0.13, zfs_installed: false}
  storages:
    local: {type: dir, path: /var/lib/vz, content: "images,rootdir,vztmpl,iso,backup,snippets", prune-backups: keep-all=1}
    dira: {type: dir, path: /srv/dira, content: "images,rootdir,vztmpl,iso,backup,snippets"}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir,backup", nodes: [pve1, pve2]}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
    zpmissing: {type: zfspool, pool: rpool/data, content: images, nodes: [pve2], per_node: {pve2: {missing: true}}}
replay:
  - nozfs-node-disks-zfs-detail
  - nozfs-node-scan-zfs
  - nozfs-storage-create-zfspool-no-pool
  - nozfs-node-disks-zfs-remote
  - storage-list
