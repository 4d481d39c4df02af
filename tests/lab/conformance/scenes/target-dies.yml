---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The target of a live migration with a local disk dies and closes its connections (timeline 12a).
cluster:
  nodes: {pve1: {address: 10.77.0.1}, pve2: {address: 10.77.0.2}, pve3: {address: 10.77.0.3}}
  storages:
    local: {type: dir, path: /var/lib/vz, content: "images,rootdir"}
  guests:
    120:
      node: pve1
      config:
        boot: order=scsi0
        kvm: 0
        memory: 32
        meta: creation-qemu=10.0.2,ctime=1797493760
        name: build
        ostype: l26
        scsi0: local:120/vm-120-disk-0.qcow2,size=64M
        scsihw: virtio-scsi-single
        smbios1: uuid=7fd4bd7a-d766-4404-a174-9ab98276ef29
        vmgenid: 0d946201-0855-4d51-aa3b-2982977783f6
allow:
  data.user: the recorded requests were those of another user
  data.tokenid: likewise
  "data.b[al]*": what QEMU itself counts is not simulated
  "data.disk[rw]*": likewise
  data.proxmox-support: likewise
replay:
  - send: [POST, /nodes/pve1/qemu/120/migrate, {target: pve3, online: 1, with-local-disks: 1, bwlimit: 1024}]
    answer: "UPID:pve1:00005D8A:000AD282:6B239430:qmigrate:120:ansible@pve!lab:"
  - advance: 9.5
  - control: {path: /lab/node, node: pve3, action: halt}
  - advance: 30
  - fail-target-dies-live-migrate.task-status
  - fail-target-dies-live-migrate.task-log
  - fail-target-dies-source-config-after
  - fail-target-dies-source-current-after
  - fail-target-dead-migrate-precondition
  - control: {path: /lab/node, node: pve3, action: power-on, boot_seconds: 5}
  - advance: 20
  - fail-target-back-leftover-volume
  - name: fail-migrate-again-after-target-back
    ignore-lines: {"transferred": the disk is small, it may be ready at once or a second later}
  - fail-migrate-again-volumes-on-target
