---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Removing jobs, at once and when the scheduler comes by.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    100: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
    103: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
    201: {node: pve2, type: ct, running: false, rootfs: "zp:1G"}
  replication:
    100-0: {target: pve2, schedule: "25:00"}
    100-1: {target: pve3, schedule: monday 9}
    103-0: {target: pve3, schedule: "*/15", rate: 50, comment: to pve3}
    201-0: {target: pve3, last_sync: never}
replay:
  - lxc-replication-list
  - lxc-replication-delete
  - replication-delete-keep
  - replication-delete
  - replication-get-remove-pending
  - replication-list-remove-pending
  - replication-delete-twice
  - replication-create-while-removal-pending
  - advance: 70
  - replication-get-after-removal
  - replication-delete-unknown
  - replication-delete-force-keep
  - replication-create-force-del-setup
  - replication-delete-force
  - replication-list-after
