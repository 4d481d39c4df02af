---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Replication jobs: creating, changing, removing.
cluster: &cluster
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    100: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
    102: {node: pve1, running: false, disk: "shr:1G"}
    103: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}}
replay:
  - replication-create-ok
  - replication-get-defaults
  - replication-create-dup
  - replication-create-dup-target
  - replication-create-second-target
  - replication-create-to-own-node
  - replication-create-unknown-target
  - replication-create-unknown-guest
  - replication-create-bad-id
  - replication-create-bad-id2
  - replication-create-bad-schedule
  - replication-create-bad-schedule2
  - replication-create-empty-schedule
  - replication-create-bad-rate
  - replication-create-bad-rate2
  - replication-create-missing-type
  - replication-create-bad-type
  - replication-create-missing-target
  - replication-create-unknown-param
  - replication-create-with-source
  - replication-update-schedule
  - replication-get-after-update
  - replication-update-digest-ok
  - replication-update-digest-mismatch
  - replication-update-delete
  - replication-update-delete-fixed
  - replication-update-target
  - replication-update-type
  - replication-update-disable
  - replication-get-disabled
  - replication-update-enable
  - replication-get-enabled
  - replication-update-delete-disable
  - replication-update-bad-schedule
  - replication-update-source
  - replication-get-unknown
  - replication-get-bad-id
  - replication-schedule-15
  - replication-schedule-daily
  - replication-schedule-mon_fri
  - replication-schedule-sat_02_00
  - replication-schedule-0_5
  - replication-schedule-2_2_30
  - replication-schedule-mon_wed_8_17_00
  - replication-schedule-2026_12_24
  - replication-schedule-every_day
  - replication-schedule-mon_25_00
  - replication-schedule-0
  - replication-schedule-22_00_utc
  - replication-schedule-1_2_3
  - {name: node-replication-list, allow: &schedules {"data[[]].schedule": another one is set here}}
  - {name: node-replication-list-guest, allow: *schedules}
  - node-replication-list-other-node
  - node-replication-index
  - node-replication-status-new
  - node-replication-log-new
  - node-replication-status-unknown
  - node-replication-status-wrong-node
  - node-replication-schedule-now
  - node-replication-schedule-now-wrong-node
  - node-replication-schedule-now-unknown
  - replication-create-103
  # The first runs of all jobs, one after the other, at the next full minute.
  - advance: 62
  - replrun-status-ok
  - {name: replrun-list-cluster, allow: *schedules}
  - advance: 58
  - replrun-storage-content-target
  - replrun-status-on-target-node
  - replrun-schedule-now
  - replrun-status-after-schedule-now
