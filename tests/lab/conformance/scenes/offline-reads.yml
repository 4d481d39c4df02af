---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A node is cut off: what the majority tells of it, what it tells itself without quorum, and how it comes back.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
    zpmissing: {type: zfspool, pool: nopool/data, content: images, nodes: [pve2], per_node: {pve2: {missing: true}}}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir,backup", nodes: [pve1, pve2]}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
  guests:
    100: {node: pve1, memory: 64M, name: vm100, tags: [a, b], disk: "dirb:1G", running: false}
    111: {node: pve2, memory: 64M, name: vm111, disk: "shr:1G", running: false}
    114: {node: pve3, memory: 64M, name: vm114, disk: "zp:1G", running: false}
    200: {node: pve2, type: ct, memory: 64M, name: ct200, disk: "shr:4G", running: false}
  tasks:
    - {node: pve3, type: clusterjoin, id: "", user: root@pam}
    - {node: pve2, type: hamigrate, id: "111", user: "root@pam!test"}
    - {node: pve2, type: move_volume, id: "200", user: "root@pam!test"}
    - {node: pve3, type: qmcreate, id: "110", user: "root@pam!test"}
    - {node: pve3, type: qmdestroy, id: "114", user: "root@pam!test"}
    - {node: pve1, type: qmigrate, id: "113", user: "root@pam!test"}
    - {node: pve1, type: qmigrate, id: "113", user: root@pam}
    - {node: pve1, type: qmshutdown, id: "111", user: root@pam}
    - {node: pve1, type: qmstart, id: "111", user: "root@pam!test"}
    - {node: pve1, type: qmstart, id: "111", user: root@pam}
    - {node: pve1, type: qmstop, id: "999", user: "root@pam!test"}
    - {node: pve3, type: startall, id: "", user: root@pam}
    - {node: pve3, type: stopall, id: "", user: root@pam}
    - {node: pve1, type: vzcreate, id: "203", user: root@pam}
    - {node: pve1, type: vzmigrate, id: "203", user: "root@pam!test"}
    - {node: pve1, type: vzstart, id: "203", user: "root@pam!test"}
    - {node: pve1, type: vzstart, id: "203", user: root@pam}
    - {node: pve1, type: vzstop, id: "203", user: "root@pam!test"}
  ha: {settled: true}
replay:
  - control: {path: /lab/node, node: pve3, action: cut}
  - advance: 10
  - offline-cluster-status
  - offline-cluster-resources
  - offline-nodes
  - offline-cluster-tasks
  - advance: 60
  - name: offline-cluster-resources-later
    allow: {"data[].hastate": the recorded HA manager had been active before and kept the state of the node}
  - offline-storage-create
  - control: {path: /lab/node, node: pve3, action: reconnect}
  - advance: 20
  - offline-recovered
