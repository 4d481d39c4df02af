---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A node without quorum cannot add a resource.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
  guests:
    111: {node: pve3, name: vm111, config: {memory: 64, scsi0: "shr:111/vm-111-disk-0.qcow2,size=1G"}, running: false}
replay:
  - control: {path: /lab/node, node: pve1, action: power-off}
  - control: {path: /lab/node, node: pve2, action: power-off}
  - advance: 10
  - noquorum-minority-ha-add
