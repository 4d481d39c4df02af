---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The cluster and its nodes, all well.
cluster:
  node_defaults: {efi: false}
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    local: {type: dir, path: /var/lib/vz, content: "images,rootdir,vztmpl,iso,backup,snippets", prune-backups: keep-all=1}
    dira: {type: dir, path: /srv/dira, content: "images,rootdir,vztmpl,iso,backup,snippets"}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir,backup", nodes: [pve1, pve2]}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
    zpmissing: {type: zfspool, pool: nopool/data, content: images, nodes: [pve2], per_node: {pve2: {missing: true}}}
  guests:
    100: {node: pve1, name: vm100, config: {memory: 64, scsi0: "dira:100/vm-100-disk-0.qcow2,size=1G"}, tags: [a, b]}
    101: {node: pve1, name: vm101, config: {memory: 64, scsi0: "dira:101/vm-101-disk-0.raw,size=1G"}, running: false}
    102: {node: pve1, name: vm102, config: {memory: 64, scsi0: "shr:102/vm-102-disk-0.qcow2,size=1G"}, running: false}
    103: {node: pve1, name: vm103, config: {memory: 64, scsi0: "shr:103/vm-103-disk-0.raw,size=1G"}, running: false}
  tasks:
    - {node: pve1, type: qmigrate, id: 101, user: "root@pam!test", duration: 5}
replay:
  - cluster-resources-vm
  - cluster-resources
  - cluster-resources-bad-type
  - cluster-resources-type-node
  - cluster-resources-type-storage
  - cluster-status
  - cluster-nextid
  - cluster-nextid-taken
  - node-status
  - node-status-remote
  - node-status-unknown
  - node-version
  - node-index
  - node-config
  - cluster-config-nodes
  - cluster-index
  - cluster-log
