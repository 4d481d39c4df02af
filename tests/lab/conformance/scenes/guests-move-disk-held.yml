---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# While a disk moves the configuration file is held, which only those notice who want to write it.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir", nodes: [pve1, pve2]}
  guests:
    101:
      node: pve1
      running: false
      disks:
        scsi0: {storage: dirb, size: 1G, used: 1G, format: qcow2}
        unused0: {storage: dira, size: 1G}
        unused1: {storage: dirb, size: 1G, format: raw}
        unused2: {storage: dira, size: 1G}
        unused3: {storage: dira, size: 1G}
      config: {boot: order=scsi0, cores: 1, kvm: 0, memory: 64, meta: "creation-qemu=11.1.3,ctime=1795402322", name: vm101,
               ostype: l26, scsihw: virtio-scsi-single, smbios1: "uuid=2ef8778a-3cfb-4c29-be8e-23dd3f633eb4",
               vmgenid: 66226c4e-bcd8-4f51-ac85-7c2102dcac14}
replay:
  - {name: task-running-start, follow: false}
  - advance: 2
  - task-status-running
  - task-log-running
  - tasks-node-active-running
  - qemu-config-locked
  - qemu-config-put-while-moving
  - {name: qemu-migrate-while-moving, follow: false}
  - task-stop-running
  - advance: 2
  - task-stopped.task-status
  - task-stopped.task-log
  - qemu-config-after-stopped-move
