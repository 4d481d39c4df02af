---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The disks of 100 change their pool, which pauses its job. The second move is too short for a copy before it.
name: office
nodes: [pve1, pve2, pve3]
storages:
  tank: {type: zfspool, pool: tank, sparse: true, size: 1T}
  fast: {type: zfspool, pool: fast, sparse: true, size: 1T}
ha:
  settled: true
  rules:
    replicas-pve1-pve2: {type: node-affinity, resources: ["vm:100"], nodes: [pve1, pve2], strict: true}
guests:
  100: {node: pve1, name: web, memory: 1G, disks: {scsi0: "tank:20G", scsi1: "tank:20G"}, replicate: [pve2], ha: true}
  101: {node: pve2, name: db, memory: 1G, disk: "tank:8G"}
