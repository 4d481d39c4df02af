---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Virtual machines: lists, state, and changes of their configuration.
cluster:
  nodes: [pve1, pve2, pve3]
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir,backup", nodes: [pve1, pve2]}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    100:
      node: pve1
      name: vm100
      tags: [a, b]
      config:
        boot: order=scsi0;net0
        cores: 1
        kvm: 0
        memory: 64
        meta: creation-qemu=10.0.13,ctime=1795401867
        net0: virtio=BC:24:11:7D:50:41,bridge=vmbr0
        onboot: 1
        ostype: l26
        scsi0: zp:vm-100-disk-0,size=1G
        scsihw: virtio-scsi-single
        smbios1: uuid=18194fe7-8dda-471d-b607-50e5b0b1a8e0
        vmgenid: 00000000-0000-0000-0000-000000000000
    101:
      node: pve1
      name: vm101
      running: false
      config:
        boot: order=scsi0
        cores: 1
        kvm: 0
        memory: 64
        meta: creation-qemu=11.1.3,ctime=1795402322
        ostype: l26
        scsi0: dira:101/vm-101-disk-0.raw,size=1G
        scsi1: dira:101/vm-101-disk-1.qcow2,size=1G
        scsihw: virtio-scsi-single
        smbios1: uuid=2ef8778a-3cfb-4c29-be8e-23dd3f633eb4
        vmgenid: 66226c4e-bcd8-4f51-ac85-7c2102dcac14
    102: {node: pve1, name: vm102, config: {memory: 64, cores: 1, scsi0: "shr:102/vm-102-disk-0.qcow2,size=1G"}, running: false}
    103: {node: pve1, name: vm103, config: {memory: 64, cores: 1, scsi0: "zp:vm-103-disk-0,size=1G"}, running: false}
    200: {node: pve1, type: ct, name: ct200, disk: "shr:4G", running: false}
allow:
  data.running-machine: the QEMU below the recorded API was not Proxmox VE's and did not tell
  data.running-qemu: likewise
  "data.disk[rw]*": likewise
  data.blockstat: likewise
  data[].blockstat: likewise
  data[].running-machine: likewise
  data[].running-qemu: likewise
replay:
  - qemu-list
  - qemu-list-full
  - qemu-config
  - qemu-config-current
  - qemu-pending
  - qemu-status-stopped
  - qemu-config-unknown-vmid
  - qemu-config-wrong-node
  - qemu-status-wrong-node
  - qemu-status-unknown
  - {name: qemu-config-post-async, follow: false}
  - advance: 3
  - qemu-config-put-digest-mismatch
  - qemu-config-put-unknown-option
  - qemu-config-delete-option
  - qemu-config-delete-disk
  - qemu-config-after-detach
  - qemu-config-reattach-unused
  - qemu-config-after-reattach
  - qemu-start-101
  - qemu-status-running
  - {name: qemu-start-already-running, follow: false}
  - advance: 3
  - qemu-stop-101
  - qemu-start-unknown
  - qemu-stop-unknown
