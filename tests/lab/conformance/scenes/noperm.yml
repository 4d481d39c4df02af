---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# What a token without any privilege sees, and what it is told; parameters in forms and in JSON.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    dira: {type: dir, path: /srv/dira, content: [images, rootdir]}
  guests:
    100: {node: pve1, type: qemu, config: {memory: 64, scsi0: "dira:1"}}
    101: {node: pve1, type: qemu, config: {memory: 64, scsi0: "dira:1"}}
    110: {node: pve1, type: qemu, config: {memory: 64, scsi0: "dira:1"}}
    200: {node: pve1, type: lxc, config: {memory: 64, rootfs: "dira:1"}}
replay:
  - nodes-noperm
  - cluster-resources-noperm
  - storage-noperm
  - options-get-noperm
  - options-put-noperm
  - get-with-unknown-param2
  - auth-token-no-csrf-needed
  - json-body-delete-array
