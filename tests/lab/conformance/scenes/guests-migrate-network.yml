---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A migration network that the nodes have.
cluster:
  nodes:
    pve1: &node
      address: 10.99.0.11
      network: {vmbr0: 10.99.0.11/24, vmbr1: 10.98.0.11/24}
    pve2: {address: 10.99.0.12, network: {vmbr0: 10.99.0.12/24, vmbr1: 10.98.0.12/24}}
    pve3: {address: 10.99.0.13, network: {vmbr0: 10.99.0.13/24, vmbr1: 10.98.0.13/24}}
  datacenter: {migration: "secure,network=10.98.0.0/24"}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    103: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K, volume: vm-103-disk-0}}}
replay:
  - migrate-dedicated-network
