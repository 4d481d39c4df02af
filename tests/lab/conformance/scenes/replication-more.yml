---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Disabled jobs, comments, who may, and a storage that the target does not have.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
    zp1only: {type: zfspool, pool: tank/one, content: "images,rootdir", nodes: pve1, size: 10G}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
  guests:
    100: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
    103: {node: pve2, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
    115: {node: pve1, running: false, disks: {scsi0: {storage: zp1only, size: 1G, used: 8K}}}
replay:
  - replication-create-disabled
  - replication-schedule-now-disabled
  - node-replication-status-disabled
  - node-replication-list-disabled
  - replication-create-storage-not-on-target
  - advance: 65
  - replication-log-storage-not-on-target
  - migrate-pre-zfs-restricted
  - replication-create-ok-full
  - replication-get
  - replication-create-vmadmin
  - replication-update-add-param-rate
  - replication-get-rate
  - replication-update-empty-comment
  - replication-get-empty-comment
  - replication-update-long-comment
  - replication-update-unicode-comment
  - replication-get-unicode-comment
  - replication-update-nothing
  - replication-delete-noperm
  - replication-delete-force
  - replication-create-x
