---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# VMs that VMware exported to files, broken ones among them: what Proxmox VE reads in them, and VMs that are made from them.
cluster:
  nodes: {pve1: {address: 10.77.0.1}, pve2: {address: 10.77.0.2}, pve3: {address: 10.77.0.3}}
  storages:
    local: {type: dir, path: /var/lib/vz, content: "backup,images,import,iso,rootdir,snippets,vztmpl", shared: 0}
    shared: {type: dir, path: /mnt/shared, content: "backup,images,import,iso,rootdir,snippets,vztmpl", shared: true}
    tank: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 8G}
    small: {type: dir, path: /mnt/small, content: images, size: 4M}
  exports:
    - &bios
      storage: shared
      file: legacy-bios.ovf
      name: legacy-bios
      memory: 64M
      disks:
        - {size: 16M, used: 2179584, file: legacy-bios-1.vmdk}
        - {size: 8M, used: 2179072, file: legacy-bios-2.vmdk}
    - {<<: *bios, file: space name.ovf}
    - &efi
      storage: shared
      file: web-efi.ovf
      memory: 64M
      efi: true
      cards: e1000e
      disks: [{size: 16M, used: 2179584, file: web-efi-1.vmdk}, {size: 8M, used: 2179072, file: web-efi-2.vmdk}]
    - &ova
      storage: shared
      file: appliance.ova
      memory: 64M
      disks: [{size: 16M, used: 5M, file: appliance-1.vmdk}, {size: 8M, used: 2179072, file: appliance-2.vmdk}]
    - <<: *ova
      file: appliance-efi.ova
      efi: true
      disks:
        - {size: 16M, used: 2179584, file: appliance-efi-1.vmdk}
        - {size: 8M, used: 2179072, file: appliance-efi-2.vmdk}
    - {storage: shared, file: missing-disk.ovf, disks: [{size: 16M, file: missing-disk-1.vmdk, missing: true}]}
    - {storage: shared, file: gzip-disk.ovf, disks: [{size: 16M, file: legacy-bios-1.vmdk.gz, missing: true}]}
    - {storage: shared, file: escape.ovf, disks: [{size: 16M, file: ../../../etc/passwd, missing: true}]}
    - {storage: shared, file: ovf20.ovf, disks: [], error: "OVF parser terminated unexpectedly trying to parse {path}"}
    - storage: shared
      file: no-descriptor.ova
      disks: [{size: 16M, used: 2179584, file: legacy-bios-1.vmdk}]
      error: "command 'tar -xO --wildcards '--occurrence=1' -f {path} '*.ovf'' failed: exit code 2"
    - {storage: shared, file: cloud.qcow2, disks: [{size: 16M, used: 196616}]}
    - {storage: shared, file: boot.qcow2, disks: [{size: 64M, used: 42336256}]}
    - {storage: shared, file: split.vmdk, disks: [{size: 16M, used: 349}]}
  faults:
    # QEMU of the recorded cluster cannot read VMDK.
    - {task: qmcreate, vmid: 9205, phase: start, effect: {fail: "start failed: QEMU exited with code 1"}}
    - {task: qmcreate, vmid: 9206, phase: start, effect: {fail: "start failed: QEMU exited with code 1"}}
allow:
  data.user: another account sent the recorded requests
  data.tokenid: likewise
  data.net0: its address is random
  data.meta: likewise the version of QEMU
ignore-lines:
  "^kvm: -blockdev": QEMU of the recorded cluster cannot read VMDK
replay:
  - import-metadata-ovf-efi-windows
  - import-metadata-ova-bios
  - import-metadata-ova-efi
  - import-metadata-vmdk
  - import-metadata-qcow2
  - import-metadata-missing-disk
  - import-metadata-ovf-2.0-namespace
  - import-metadata-path-escape
  - import-metadata-gzip-disk
  - import-metadata-ova-without-ovf
  - import-metadata-absent
  - import-metadata-absent-ova
  - import-metadata-image
  - import-metadata-iso
  - import-metadata-space-in-name
  - import-metadata-with-storage-prefix
  - import-metadata-zfs-storage
  - import-metadata-missing-param
  - import-storage-create-content-import
  - import-storage-status
  - {name: import-content-list, allow: {"data[[]].size": the lab estimates the size of descriptors and archives}}
  - import-content-list-empty
  - {name: import-content-of-one-ovf, allow: {data.size: likewise}}
  - import-create-ovf
  - import-create-ovf-config
  - import-create-ova
  - import-create-ova-config
  - import-create-ova-working-storage
  - import-create-ova-working-storage-config
  - import-create-ova-working-storage-zfs
  - import-create-live-restore-qcow2
  - import-create-live-restore-qcow2-config
  - import-create-absent-volume
  - import-create-absent-in-ova
  - import-create-ovf-itself
  - import-create-ova-itself
  - import-create-target-without-images
  - import-create-path-token
  - import-create-unknown-storage
  - import-create-not-ova-name
  - {send: [DELETE, /nodes/pve1/qemu/9207, {}], answer: "UPID:"}
  - advance: 2
  - import-create-path-root
  - import-create-no-space
  - import-create-no-space-config
  - import-create-no-space-content
  - import-into-existing-vm
  - import-create-live-restore
  - import-create-live-restore-config
  - import-create-live-restore-delete-leftover
  - import-create-live-restore-ova
  - import-create-live-restore-without-import
  - import-create-ova-no-space-working
  - import-create-ova-no-space-working-content
  - import-create-with-format
  - import-create-with-format-config
  - import-create-start
  - import-content-delete
  - import-storage-create-import-only-nfs-like
  - import-content-other-node
