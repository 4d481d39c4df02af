---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Tasks: lists with filters, status, log, cancelling. The tasks themselves are stand-ins for the recorded ones.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  datacenter: {migration: "secure,network=172.31.0.0/24"}
  storages:
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    102: {node: pve1, running: false, config: {memory: 64}}
    103: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K, volume: vm-103-disk-0}}}
    110: {node: pve1, config: {memory: 64}}
    114: {node: pve2, config: {memory: 64}}
replay:
  - tasks-node-active
  - migrate-no-ip-in-network
  - tasks-node-errors
  - tasks-node-statusfilter
  - task-status-failed
  - task-log-limit
  - task-log-limit0
  - task-log-beyond
  - task-status-unknown-upid
  - task-status-garbage-upid
  - task-stop-unknown
