---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# How parameters are read from forms and from JSON bodies.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    zp: {type: zfspool, pool: zp, content: [images, rootdir]}
  guests:
    100: {node: pve1, memory: 64, scsi0: "zp:1G"}
replay:
  - json-body-post
  - json-body-delete-array
  - json-body-bool
  - json-body-bool-get
  - form-bool-python-true
