---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The cluster on which each release has stored its files. 120 cannot move, so that a drain shuts it down.
name: office
seed: 5
node_defaults: {release: 9.1, upgrade: 9.2, memory: 32G, link_speed: 1Gbit, boot: 60s}
nodes:
  pve1: {pci: ["0000:41:00.0"]}
  pve2: {}
  pve3: {release: 9.2}
ceph: {health: HEALTH_OK}
storages:
  ceph: {type: rbd, pool: vms, content: "images,rootdir", size: 4T}
  tank: {type: zfspool, pool: tank/vm, content: "images,rootdir", size: 2T}
guests:
  100: {node: pve1, name: web, memory: 2G, disk: "ceph:8G", ha: true}
  101: {node: pve1, name: db, memory: 2G, disk: "tank:8G", replicate: {pve3: {schedule: "*/15", last_sync: 4m}}}
  102: {node: pve1, name: mail, memory: 2G, disk: "ceph:8G"}
  120: {node: pve1, name: gpu, memory: 2G, disk: "ceph:8G", hostpci0: "0000:41:00.0", shutdown: 30s}
  110: {node: pve2, name: app, memory: 2G, disk: "ceph:8G"}
  200: {node: pve2, type: ct, name: dns, memory: 512M, disk: "ceph:4G"}
ha: {settled: true}
