---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A node goes into maintenance and comes back.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
  guests:
    100: {node: pve1, name: vm100, config: {memory: 64, scsi0: "shr:100/vm-100-disk-0.qcow2,size=1G"}, tags: [a, b], running: false}
    111: {node: pve1, name: vm111, config: {memory: 64, scsi0: "shr:111/vm-111-disk-0.qcow2,size=1G"}, ha: true}
    113: {node: pve1, name: vm113, config: {memory: 64, scsi0: "shr:113/vm-113-disk-0.qcow2,size=1G"}, running: false}
    200: {node: pve1, type: ct, name: ct200, config: {memory: 64, rootfs: "shr:200/subvol-200-disk-0.subvol,size=0T"}, running: false}
  ha: {master: pve3}
allow:
  data.lrm_status.*.results*: results have random names
replay:
  - control: {path: /lab/shell, node: pve1, argv: [ha-manager, crm-command, node-maintenance, disable, pve2]}
  - control: {path: /lab/shell, node: pve1, argv: [ha-manager, crm-command, node-maintenance, enable, pve1]}
  - advance: 10.5
  - maintenance-status-entering
  - maintenance-cluster-resources-entering
  - maintenance-qemu-status-entering
  - advance: 35
  - maintenance-status-active
  - maintenance-manager-status
  - maintenance-cluster-resources
  - maintenance-cluster-status
  - maintenance-migrate-pre
  - maintenance-ha-migrate-to
  - maintenance-nonha-migrate-to
  - control: {path: /lab/shell, node: pve1, argv: [ha-manager, crm-command, node-maintenance, disable, pve1]}
  - advance: 30
  - maintenance-status-left
