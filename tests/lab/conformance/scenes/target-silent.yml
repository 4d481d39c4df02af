---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The target of a live migration with a local disk loses power, and nobody closes its connections (timeline 12c).
cluster:
  nodes: {pve1: {address: 10.77.0.1}, pve2: {address: 10.77.0.2}, pve3: {address: 10.77.0.3}}
  storages:
    local: {type: dir, path: /var/lib/vz, content: "images,rootdir"}
  guests:
    120:
      node: pve3
      config:
        boot: order=scsi0
        kvm: 0
        memory: 32
        meta: creation-qemu=10.0.2,ctime=1797493760
        name: build
        ostype: l26
        scsi0: local:120/vm-120-disk-1.qcow2,format=qcow2,size=64M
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
  - send: [POST, /nodes/pve3/qemu/120/migrate, {target: pve2, online: 1, with-local-disks: 1, bwlimit: 1024}]
    answer: "UPID:pve3:000001BA:000AF5C7:6B23948A:qmigrate:120:ansible@pve!lab:"
  - advance: 7.4
  - control: {path: /lab/node, node: pve2, action: power-off}
  - advance: 150
  - fail-target-silent-config-lock
  - fail-target-silent-migrate-elsewhere
  - fail-target-silent-shutdown
  - fail-target-silent-config-put
  - fail-target-silent-cancel
  - fail-target-silent-live-migrate.task-status
  - fail-target-silent-live-migrate.task-log
  - fail-target-silent-current-after
  - fail-target-silent-config-after
