---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# An upgrade that keeps 100 on its node has to turn off the failback of 101, and HA's balancer.
name: office
seed: 5
node_defaults: {release: 9.2, updates: {pve-manager: 9.2.12}, reboot_required: true, memory: 32G, boot: 60s}
nodes: {pve1: {}, pve2: {}, pve3: {}}
datacenter:
  crs: {ha: static, ha-rebalance-on-start: 1}
guests:
  100: {node: pve1, name: web, memory: 2G, disk: "shared:8G", ha: true}
  101: {node: pve1, name: db, memory: 2G, disk: "shared:8G", ha: true}
ha:
  settled: true
  rules:
    home: {type: node-affinity, resources: [vm:101], nodes: ["pve1:2", pve2, pve3]}
