---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A disk that is excluded from replication.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    100: {node: pve1, running: false, config: {memory: 64, scsi0: "zp:vm-100-disk-0,replicate=0,size=1G"}}
replay:
  - replication-create-replicate0
