---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Guests that are created and destroyed, and how that is refused.
cluster:
  nodes:
    pve1: {cpu: {without: [pni]}}
    pve2: {}
    pve3: {}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    dirb: {type: dir, path: /srv/dirb, content: "images,rootdir,backup", nodes: [pve1, pve2]}
    shr:
      type: dir
      path: /srv/shared
      content: "images,rootdir,vztmpl,iso"
      shared: true
    tmpst: {type: dir, path: /srv/tmpst, content: images, disable: true}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
    zp1only: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, nodes: [pve1]}
    zpmissing: {type: zfspool, pool: nopool/data, content: images, nodes: [pve2], per_node: {pve2: {missing: true}}}
  guests:
    100: {node: pve1, config: {memory: 64, scsi0: "zp:vm-100-disk-0,size=1G"}, replicate: pve2, running: false}
    111: {node: pve1, config: {memory: 64, scsi0: "shr:111/vm-111-disk-0.qcow2,size=1G"}, running: false, lock: backup}
    115: {node: pve1, config: {memory: 64, scsi0: "zp1only:vm-115-disk-0,size=1G"}, running: false}
    # Has the template of lxc-create-zfs in its drive, so that there is one.
    199: {node: pve2, config: {memory: 64, ide2: "shr:vztmpl/mini_1.0_amd64.tar.gz,media=cdrom"}, running: false}
replay:
  - qemu-create-ok
  - qemu-create-shared
  - qemu-create-zfs2
  - qemu-create-existing-vmid
  - qemu-create-existing-vmid-other-node
  - qemu-create-bad-vmid
  - qemu-create-bad-storage
  - qemu-create-storage-not-on-node
  - qemu-create-storage-bad-content
  - qemu-create-bad-drive-key
  - qemu-create-bad-memory
  - qemu-create-unknown-node
  - qemu-create-noperm
  - qemu-create-on-disabled-storage
  - qemu-create-kvm
  - qemu-start-kvm
  - qemu-config-defaults
  - qemu-stop-kvm
  - qemu-resize
  - {name: qemu-unlink, params: {idlist: scsi0, force: 1}}
  - qemu-config-after-unlink-force
  - qemu-delete-116
  - qemu-delete-unknown
  - qemu-delete-replicated
  - locked-delete
  - migrate-pre-zfs-restricted
  - qemu-delete-ok
  - lxc-create-existing-qemu
  - lxc-create-missing-template
  - lxc-create-no-template
  - lxc-create-zfs
