---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
name: site
node_defaults:
  network:
    eno1: {}
    eno2: {speed: 10Gbit}
    vmbr0: {address: 10.0.0.1<n>/24, ports: [eno1]}
    vmbr1: {address: 10.10.0.<n>/24, ports: [eno2]}
nodes: [pve1, pve2, pve3]
datacenter:
  migration: {type: secure, network: 10.0.0.0/24}
storages:
  tank: {type: zfspool, pool: tank/vm, content: "images,rootdir", size: 1T}
  local-lvm: {type: lvmthin, vgname: pve, thinpool: data, size: 400G}
guests:
  # On a third node, and one of its jobs is deleted.
  100: {node: pve3, name: web, memory: 512M, disk: "tank:1G", replicate: [pve2]}
  # On another storage, and without a job.
  101: {node: pve2, type: ct, name: db, memory: 512M, disk: "local-lvm:1G"}
  # It has to leave ZFS, and its node.
  102: {node: pve1, name: build, memory: 512M, disk: "tank:1G", replicate: [pve2]}
