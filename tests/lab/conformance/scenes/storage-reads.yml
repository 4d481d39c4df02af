---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Reading storages: definitions, state on each node, content, ZFS pools.
cluster:
  nodes:
    pve1: {address: 10.99.0.11, disks: [{devpath: /dev/vda, type: unknown, mounted: 1, rpm: -1, wearout: N/A}]}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    local: {type: dir, path: /var/lib/vz, content: "images,rootdir,vztmpl,iso,backup,snippets", prune-backups: keep-all=1}
    dira: {type: dir, path: /srv/dira, content: "images,rootdir,vztmpl,iso,backup,snippets"}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir,backup", nodes: [pve1, pve2]}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
    zpmissing: {type: zfspool, pool: nopool/data, content: images, nodes: [pve2], per_node: {pve2: {missing: true}}}
replay:
  - {name: storage-get-one, allow: &backups {"data*.content": backups were allowed on dirb later}}
  - storage-get-zfspool
  - storage-get-unknown
  - {name: storage-list-full, allow: *backups}
  - storage-list-type-filter
  - node-storage-list-pve1
  - node-storage-list-pve2
  - node-storage-list-pve3
  - node-storage-list-enabled
  - node-storage-list-content
  - node-storage-list-target
  - node-storage-list-format
  - node-storage-list-one
  - node-storage-status
  - node-storage-status-zfs-ok
  - node-storage-status-zfs-no-pool
  - node-storage-status-unknown
  - node-storage-status-not-on-node
  - node-storage-content-empty
  - node-storage-content-zfs-no-pool
  - node-storage-content-not-on-node
  - node-disks-zfs
  - node-disks-zfs-detail
  - node-disks-zfs-detail-unknown
  - {name: node-disks-list, allow: {"data[[]].*": another disk}}
  - node-disks-zfs-remote
  - node-scan-zfs
  - storage-index
  - storage-auditor-list
  - storage-noperm
