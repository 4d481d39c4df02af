---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# An old cluster and its successor, with other names for nodes, storage and bridge: for remote_migrate.
name: old
nodes: [pve1, pve2, pve3]
storages:
  tank: {type: zfspool, pool: tank/vm, content: "images,rootdir", sparse: true, size: 2T}
  nas: {type: nfs, server: 10.0.0.5, export: /export/old, content: "iso,backup", size: 20T}
guests:
  100: {node: pve1, name: web, memory: 2G, disk: "tank:16G", tags: shop, ha: true, replicate: [pve2]}
  101: {node: pve2, name: db, memory: 4G, disk: "tank:32G", tags: shop, replicate: {pve3: {schedule: "*/5"}}}
  102: {node: pve2, name: wiki, memory: 2G, disk: "tank:8G", snapshots: [before-upgrade]}
  200: {node: pve3, type: ct, name: dns, memory: 512M, disk: "tank:4G"}
ha:
  settled: true
  rules:
    web-copies: {type: node-affinity, resources: [vm:100], nodes: [pve1, pve2], strict: true}
pools:
  shop: {guests: [100, 101]}
backup_jobs:
  nightly: {schedule: "21:00", storage: nas, vmid: [100, 101, 102, 200]}
users:
  webmaster@pve: {}
acl:
  - {path: /vms/100, who: webmaster@pve, role: PVEVMUser}

remote:
  name: new
  node_defaults:
    address: 10.0.0.2<n>
    network:
      eno1: {speed: 10Gbit}
      vmbr1: {address: 10.0.0.2<n>/24, ports: eno1, speed: 10Gbit, vlan_aware: true}
  nodes: [new1, new2, new3]
  storages:
    fast: {type: zfspool, pool: fast/vm, content: "images,rootdir", sparse: true, size: 4T}
    nas: {type: nfs, server: 10.0.0.5, export: /export/new, content: "iso,backup", size: 20T}
  guests:
    200: {node: new1, name: monitor, memory: 2G, disk: "fast:8G"}
  backup_jobs:
    nightly: {schedule: "21:00", storage: nas, vmid: [200]}
