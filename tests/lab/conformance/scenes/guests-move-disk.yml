---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Disks of a VM move between storages and formats, stopped and running; one is given to another VM.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir", nodes: [pve1, pve2]}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir", shared: true}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
    zpmissing: {type: zfspool, pool: nopool/data, content: images, nodes: [pve2], per_node: {pve2: {missing: true}}}
  guests:
    100: {node: pve1, running: false}
    101:
      node: pve1
      running: false
      disks:
        scsi0: {storage: dira, size: 1G, used: 0, format: raw}
        scsi1: {storage: dira, size: 1G, used: 0, format: qcow2}
      config: {boot: order=scsi0, cores: 1, kvm: 0, memory: 64, meta: "creation-qemu=11.1.3,ctime=1795402322", name: vm101,
               ostype: l26, scsihw: virtio-scsi-single, smbios1: "uuid=2ef8778a-3cfb-4c29-be8e-23dd3f633eb4",
               vmgenid: 66226c4e-bcd8-4f51-ac85-7c2102dcac14}
    102:
      node: pve1
      running: false
      config: {boot: order=scsi0, cores: 1, kvm: 0, memory: 64, meta: "creation-qemu=11.1.3,ctime=1795402323", name: vm102, ostype: l26,
               scsi0: "shr:102/vm-102-disk-0.qcow2,size=1G", scsihw: virtio-scsi-single,
               smbios1: "uuid=f36d4792-ec51-47ca-911d-61eec8abaebe", vmgenid: d2074bc0-ac88-48c5-9ae3-0179607ac6b2}
    111: {node: pve1, config: {memory: 64, scsi0: "shr:111/vm-111-disk-0.qcow2,size=1G"}, running: false, lock: backup}
replay:
  - move-disk-qcow2-ok
  - move-disk-config-after
  - move-disk-format-change-delete
  - move-disk-config-after-delete
  - move-disk-same-storage
  - move-disk-same-storage-same-format
  - move-disk-same-storage-other-format
  - move-disk-unknown-storage
  - move-disk-storage-not-available
  - move-disk-storage-content
  - move-disk-bad-disk-name
  - move-disk-missing-target
  - move-disk-both-targets
  - move-disk-unknown-vm
  - move-disk-wrong-node
  - move-disk-unused
  - move-disk-noperm
  - move-disk-vmadmin-no-storage-perm
  - move-disk-bwlimit
  - move-disk-to-zfs
  - move-disk-config-zfs
  - move-disk-from-zfs
  - move-disk-new-path-name
  - unused-disk-delete-config
  - unused-disk-config-after
  - qemu-start-101
  - move-disk-online
  - {name: move-disk-online-nodelete, ignore-lines: {"transferred": the disk is empty, it may be ready at once or a second later}}
  - {name: move-disk-online-config, allow: {data.unused3: one more was left by an exchange that was not recorded}}
  - qemu-stop-101
  - move-disk-reassign
  - move-disk-reassign-target-config
  - locked-move-disk
