---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Migrations that run: offline and live, shared and local disks, other storages, replicas.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir,backup", nodes: [pve1, pve2]}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    110: &local
      node: pve1
      running: false
      memory_used: 8M
      config: &config
        boot: order=scsi0;net0
        cores: 1
        kvm: 0
        memory: 64
        meta: creation-qemu=11.1.3,ctime=1795402571
        name: vm110
        net0: virtio=BC:24:11:13:80:5A,bridge=vmbr0
        ostype: l26
        scsi0: dira:110/vm-110-disk-0.qcow2,size=1G
        scsihw: virtio-scsi-single
        smbios1: uuid=2c48b9c6-9487-4a98-a862-9708e3e9cba2
        vmgenid: 58fa253a-2625-4fbd-ab3a-fd3f6f63f7fb
    111: {node: pve1, running: false, memory_used: 8M, config: {<<: *config, name: vm111, scsi0: "shr:111/vm-111-disk-0.qcow2,size=1G"}}
    114:
      node: pve1
      running: false
      disks: {scsi0: {storage: zp, size: 1G, used: 8K, volume: vm-114-disk-0}}
      replicate: [pve2]
allow:
  data.running-machine: the QEMU below the recorded API was not Proxmox VE's and did not tell
  data.running-qemu: likewise
ignore-lines:
  "copied, [369] s, ": how often dd says something depends on how fast the disks were
  "^conntrack": artefact
  "bytes \\(.*copied, \\d\\.": likewise
replay:
  - migrate-offline-shared-ok
  - migrate-offline-shared-back
  - migrate-offline-local-ok
  - migrate-offline-config-after
  - migrate-offline-config-old-node
  - migrate-offline-targetstorage
  - migrate-offline-targetstorage-config
  - migrate-online-on-stopped
  - migrate-online-on-stopped-back
  - migrate-online-on-stopped
  - migrate-via-other-node-back
  # A job that was removed by force leaves its replica behind.
  - control: {path: /lab/shell, node: pve1, argv: [pvesr, delete, 114-0, --force, "1"]}
  - {name: migrate-zfs-offline, ignore-lines: &chain {"(full send of|send from)": the stream carries the snapshot of the removed job too}}
  - {name: migrate-zfs-offline-back, ignore-lines: *chain}
