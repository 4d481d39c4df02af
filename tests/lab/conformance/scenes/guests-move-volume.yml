---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Volumes of containers move between storages, of stopped ones only.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    200:
      node: pve2
      type: ct
      running: false
      config: {arch: amd64, description: "ct", hostname: ct200, memory: 64, ostype: unmanaged,
               rootfs: "dira:200/subvol-200-disk-0.subvol,size=0T", swap: 512}
    203:
      node: pve1
      type: ct
      config: {arch: amd64, hostname: ct203, memory: 64, ostype: unmanaged, rootfs: "zp:subvol-203-disk-0,size=1G", swap: 512}
ignore-lines:
  "bytes|^total size": the recorded root file system holds a few files, this one none
replay:
  - lxc-move-volume-same
  - lxc-move-volume
  - lxc-move-volume-config
  - lxc-move-volume-unknown
  - lxc-move-volume-bad-storage
  - lxc-move-volume-running
