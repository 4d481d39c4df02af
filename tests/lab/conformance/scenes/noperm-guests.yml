---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A token without any privilege meets guests.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    zp: {type: zfspool, pool: zp, content: [images, rootdir]}
  guests:
    100: {node: pve1, memory: 64, scsi0: "zp:1G"}
    101: {node: pve1, memory: 64}
    103: {node: pve1, memory: 64, scsi0: "zp:1G", replicate: pve2, running: false}
    110: {node: pve1, memory: 64}
    200: {node: pve1, type: ct, memory: 64, rootfs: "zp:1G"}
replay:
  - replication-create-noperm
  - replication-list-noperm
  - qemu-create-noperm
  - qemu-status-noperm
  - migrate-pre-noperm
  - migrate-noperm
  - lxc-migrate-noperm
  - ha-resource-add-noperm
  - replication-delete-noperm
  - {name: migrate-dedicated-network, follow: false}
  - task-status-noperm
