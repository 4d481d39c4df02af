---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A drain and a recovery of pve1 have to turn off the failback of both guests: 101 has only one replica.
name: office
seed: 5
node_defaults: {release: 9.3, memory: 32G, boot: 60s}
nodes: {pve1: {}, pve2: {}, pve3: {}}
storages:
  nas: {type: nfs, server: 10.0.0.5, export: /pve, content: images}
  tank: {type: zfspool, pool: tank/vm, content: images, size: 2T}
guests:
  100: {node: pve1, name: web, memory: 2G, disk: "nas:8G", ha: true}
  101: {node: pve1, name: db, memory: 2G, disk: "tank:8G", ha: true, replicate: {pve2: {last_sync: 4m}}}
ha:
  settled: true
  master: pve3
  rules:
    home: {type: node-affinity, resources: [vm:100], nodes: [pve1]}
    pair: {type: resource-affinity, resources: [vm:100, vm:101], affinity: positive}
