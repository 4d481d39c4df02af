---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# What storages hold, a disabled one, and one that waits for its file system to be mounted.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir,vztmpl,iso,backup,snippets"}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
    tmpst: {type: dir, path: /srv/tmpst, content: images, disable: true}
    notmnt: {type: dir, path: /srv/notmnt, content: images, is_mountpoint: 1, per_node: {pve2: {online: false}}}
  guests:
    100: {node: pve2, running: false, config: {scsi0: "zp:vm-100-disk-0,size=1G"}}
    101:
      node: pve1
      running: false
      config: {scsi0: "dira:101/vm-101-disk-0.raw,size=1G", scsi1: "dira:101/vm-101-disk-1.qcow2,size=1G"}
replay:
  - storage-content-images
  - storage-content-vmid
  - storage-content-leftover-after-force
  - storage-get-disabled
  - node-storage-list-disabled
  - node-storage-status-not-mounted
  - node-storage-content-not-mounted
