---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A VM whose backup runs; how shutting down fails; a target that is off.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir,backup", nodes: [pve1, pve2]}
  guests:
    102: {node: pve1, running: false, config: {memory: 64, scsi5: "dirb:102/vm-102-disk-0.qcow2,size=1G"}}
    111:
      node: pve1
      shutdown: never
      config:
        boot: order=scsi0;net0
        cores: 1
        kvm: 0
        lock: backup
        memory: 64
        meta: creation-qemu=11.1.3,ctime=1795402572
        name: vm111
        net0: virtio=BC:24:11:B2:3C:93,bridge=vmbr0
        ostype: l26
        scsi0: shr:111/vm-111-disk-0.qcow2,size=1G
        scsihw: virtio-scsi-single
        smbios1: uuid=82e3d5fa-a626-4e91-a02d-bc3d8a68b038
        vmgenid: a6c39eab-f174-445e-a22f-7874c6540889
replay:
  - locked-config
  - locked-migrate
  - locked-migrate-pre
  - locked-start
  - locked-config-put
  - control: {path: /lab/shell, node: pve1, argv: [qm, unlock, "111"]}
  - qemu-shutdown-timeout
  - qemu-shutdown-forcestop
  - offline-migrate-to
  - offline-migrate-pre
  - control: {path: /lab/node, node: pve3, action: power-off}
  - advance: 20
  - offline-migrate-to-shared
