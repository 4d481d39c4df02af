---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A stopped VM moves to its replica, and from there to a node without one.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    114:
      node: pve1
      running: false
      disks: {scsi0: {storage: zp, size: 1G, used: 8K, volume: vm-114-disk-1}}
replay:
  - replication-create-114
  - {name: migrate-offline-replicated-to-target, ignore-lines: {"delete stale volume": the recorded target had a copy of an older disk,
                                                                "pvesr set-state": Perl prints a hash in any order}}
  - node-replication-after-migrate
  - control: {path: /lab/shell, node: pve2, argv: [pvesr, delete, 114-0, --keep, "1"]}
