---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Runs of a job: a delta, failures while the target's pool is gone, removal.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    100: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
    103: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
  replication:
    100-0: {target: pve2, schedule: "25:00"}
    100-1: {target: pve3, schedule: monday 9}
    103-0: {target: pve3, schedule: "*/15", rate: 50, comment: to pve3}
ignore-lines:
  "^.{19} 103-0: <time> ": the recorded volumes were sent within a second
replay:
  - replrun-schedule-now
  - replrun-status-after-schedule-now
  - advance: 61
  - replrun-status-running
  - advance: 5
  - {name: replrun-log-incremental, ignore-lines: {"end replication job": the recorded run was not quite over, "remote_finalize": likewise}}
  - replrun-schedule-now-2
