---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Where a virtual machine may go, and requests that are refused at once.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir,backup", nodes: [pve1, pve2]}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  mappings: {usb: {stick: {pve1: "1234:5678", pve2: "1234:5678"}}}
  guests:
    110: {node: pve1, config: {memory: 64, scsi0: "dira:110/vm-110-disk-0.qcow2,size=1G"}, running: false}
    111: {node: pve1, config: {memory: 64, scsi0: "shr:111/vm-111-disk-0.qcow2,size=1G"}, running: false}
    112: {node: pve1, config: {memory: 64, scsi0: "dirb:112/vm-112-disk-0.qcow2,size=1G"}, running: false}
    113: {node: pve1, config: {memory: 64}, running: false}
    114: {node: pve1, config: {memory: 64, scsi0: "zp:vm-114-disk-0,size=1G"}, running: false}
replay:
  - migrate-pre-local-disk-stopped
  - migrate-pre-shared
  - migrate-pre-storage-restricted
  - migrate-pre-with-target
  - migrate-pre-with-own-target
  - migrate-pre-bad-target
  - migrate-pre-unknown-vm
  - migrate-pre-wrong-node
  - migrate-pre-noperm
  - migrate-pre-zfs
  - qemu-config-set-hostpci-ticket
  - migrate-pre-local-resources
  - migrate-local-resources-force
  - migrate-same-node
  - migrate-unknown-target
  - migrate-missing-target
  - migrate-bad-target-format
  - migrate-unknown-vm
  - migrate-wrong-node
  - migrate-noperm
  - migrate-type-nonroot
  - migrate-force-nonroot
  - migrate-network-nonroot
  - migrate-bad-type
  - migrate-bad-network
  - migrate-targetstorage-unknown
  - migrate-targetstorage-bad-map
  - migrate-storage-restricted
