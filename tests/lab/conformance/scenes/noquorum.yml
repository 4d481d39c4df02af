---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The third node alone: the other two have lost their power.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    zp: {type: zfspool, pool: zp, content: [images, rootdir]}
  guests:
    100: {node: pve1, memory: 64, scsi0: "zp:1G"}
    114: {node: pve3, memory: 64, scsi0: "zp:1G", replicate: pve1}
allow:
  data[].hastate: the recorded cluster had an HA manager at work
replay:
  - control: {path: /lab/node, node: pve1, action: power-off}
  - control: {path: /lab/node, node: pve2, action: power-off}
  - advance: 10
  - noquorum-minority-status
  - noquorum-minority-resources
  - noquorum-minority-version
  - noquorum-minority-write
  - noquorum-minority-storage-create
  - noquorum-minority-replication-create
  - noquorum-minority-qemu-create
  - noquorum-minority-ha-add
  - noquorum-minority-qemu-config-put
  - noquorum-minority-schedule-now
