---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A virtual machine that does not heed a shutdown, one that the host's processor cannot run, one that QEMU refuses.
cluster:
  nodes:
    pve1: {cpu: {without: [pni]}}
    pve2: {}
    pve3: {}
  storages:
    shr: {type: dir, path: /srv/shared, content: "images,rootdir", shared: true}
  guests:
    111: {node: pve1, shutdown: never, config: {memory: 64, kvm: 0, scsi0: "shr:111/vm-111-disk-0.qcow2,size=1G"}}
    116: {node: pve1, config: {memory: 64, scsi0: "shr:116/vm-116-disk-0.qcow2,size=1G"}, running: false}
replay:
  - qemu-shutdown-timeout
  - qemu-shutdown-forcestop
  - qemu-start-kvm
  - qemu-stop-kvm
