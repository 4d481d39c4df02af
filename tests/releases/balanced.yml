---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A drain of pve1 pauses HA's balancer while its guest migrates.
name: office
seed: 5
node_defaults: {release: 9.3, memory: 32G}
nodes: {pve1: {}, pve2: {}, pve3: {}}
datacenter:
  crs: {ha: static, ha-auto-rebalance: 1}
guests:
  100: {node: pve1, name: web, memory: 2G, disk: "shared:8G", ha: true}
ha:
  settled: true
  master: pve3
  rules:
    home: {type: node-affinity, resources: [vm:100], nodes: [pve1]}
