---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The first copy of 100 would fill corosync's only link for minutes. 101 migrates by way of a job of its own.
name: office
nodes: [pve1, pve2, pve3]
node_defaults: {link_speed: 125MB}
storages:
  tank: {type: zfspool, pool: tank, sparse: true, size: 1T}
  nas: {type: nfs, server: 10.0.0.5, export: /pve, content: images}
ha: {settled: true}
guests:
  100: {node: pve1, name: web, memory: 1G, disk: {storage: nas, size: 20G, used: 20G}, ha: true}
  101: {node: pve1, name: db, memory: 1G, disk: "tank:8G", replicate: [pve2]}
