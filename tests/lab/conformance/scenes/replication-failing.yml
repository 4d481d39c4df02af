---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The pool of the target is not there.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G, per_node: {pve3: {online: false}}}
  guests:
    100: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
    103: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
  replication:
    100-0: {target: pve2, schedule: "25:00"}
    103-0: {target: pve3, schedule: "*/15", rate: 50, comment: to pve3, copies: false}
replay:
  - replrun-schedule-now-2
  - advance: 66
  - replrun-status-failed
  - replrun-list-failed
  - replrun-log-failed
  - replrun-schedule-now-after-fail
  - advance: 60
  - replrun-log-limit
