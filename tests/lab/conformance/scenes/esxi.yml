---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# An ESXi host that cannot be reached, and disks in an archive on a storage that may only hold imports.
cluster:
  nodes: {pve1: {address: 10.77.0.1}, pve2: {address: 10.77.0.2}, pve3: {address: 10.77.0.3}}
  storages:
    imports: {type: dir, path: /mnt/imports, content: import, shared: 0}
    tank: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 8G}
    shared: {type: dir, path: /mnt/shared, content: "import,backup,iso,images,vztmpl,rootdir,snippets", shared: true}
    local: {type: dir, path: /var/lib/vz, content: "rootdir,vztmpl,snippets,images,iso,backup,import", shared: 0}
  exports:
    - {storage: imports, file: appliance.ova, disks: [{size: 16M, used: 2179584, file: appliance-1.vmdk}]}
allow:
  data.user: another account sent the recorded requests
  data.tokenid: likewise
replay:
  - import-create-ova-source-without-images
  - import-create-ova-source-without-images-working-storage
  - esxi-storage-create-unreachable
  - esxi-storage-create-no-password
  - esxi-storage-create-disabled
  - esxi-storage-enable
  - esxi-storage-config
  - esxi-storage-status
  - esxi-storage-list
  - esxi-storage-content
  - esxi-import-metadata
  - esxi-cluster-resources-storage
  - esxi-storage-delete
