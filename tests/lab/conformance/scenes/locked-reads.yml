---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A locked guest in the list of resources.
cluster:
  nodes: [pve1, pve2, pve3]
  storages:
    shr: {type: dir, path: /srv/shared, content: "images,rootdir", shared: true}
  guests:
    100: {node: pve1, memory: 64M, name: vm100, tags: [a, b], disk: "shr:1G", running: false}
    111: {node: pve1, memory: 64M, name: vm111, disk: "shr:1G", running: false, lock: backup}
    200: {node: pve2, type: ct, memory: 64M, name: ct200, disk: "shr:4G", running: false}
replay:
  - locked-cluster-resources
