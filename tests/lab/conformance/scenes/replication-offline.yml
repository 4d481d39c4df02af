---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Jobs to a node that is off are accepted.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    100: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
    103: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
replay:
  - control: {path: /lab/node, node: pve3, action: power-off}
  - advance: 20
  - offline-replication-create
  - offline-replication-create2
