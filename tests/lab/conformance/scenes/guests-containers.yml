---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Containers: configuration, power, migration.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    100: {node: pve1, running: false}
    200:
      node: pve1
      type: ct
      running: false
      config: {arch: amd64, hostname: ct200, memory: 64, ostype: unmanaged, rootfs: "dira:200/subvol-200-disk-0.subvol,size=0T", swap: 512}
    201:
      node: pve1
      type: ct
      running: false
      config: {arch: amd64, hostname: ct201, memory: 64, ostype: unmanaged, rootfs: "zp:subvol-201-disk-0,size=1G", swap: 512}
    203:
      node: pve2
      type: ct
      shutdown: 2.6s
      config: {arch: amd64, hostname: ct203, memory: 64, ostype: unmanaged, rootfs: "zp:subvol-203-disk-0,size=1G", swap: 512}
ignore-lines:
  "^<time> <time> ": the recorded volumes were sent within a second
replay:
  - lxc-list
  - lxc-index
  - lxc-config
  - lxc-config-zfs
  - lxc-config-unknown
  - lxc-config-of-qemu
  - qemu-config-of-lxc
  - lxc-config-put
  - lxc-config-put-digest-mismatch
  - lxc-migrate-pre
  - lxc-migrate-same-node
  - lxc-migrate-unknown-node
  - lxc-migrate-noperm
  - lxc-migrate-dir-subvol
  - lxc-migrate-zfs
  - lxc-migrate-zfs-restart-on-stopped
  - lxc-migrate-online-param
  - lxc-start-unknown
  - lxc-stop-stopped
  - lxc-stop-running
  - lxc-start-ok
  - {name: lxc-status-running, allow: {data.maxdisk: "the recorded dataset has no quota, so it shows the whole disk"}}
  - lxc-start-already-running
  - lxc-migrate-pre-running
  - lxc-migrate-running-no-restart
  - lxc-migrate-running-online
  - lxc-migrate-running-restart
  - name: lxc-status-after-restart-migrate
    allow: {data.maxdisk: "the recorded dataset has no quota, so it shows the whole disk"}
  - lxc-stop-2
