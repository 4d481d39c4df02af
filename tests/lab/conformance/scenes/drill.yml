---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A VM is started from a clone of a replication snapshot, while its job goes on; then the job is deleted with a clone left.
# The second and third run are not compared: they worked on the imitated ZFS of the recording, and fail on OpenZFS.
cluster:
  nodes: {pve1: {address: 10.77.0.1}, pve2: {address: 10.77.0.2}, pve3: {address: 10.77.0.3}}
  storages:
    tank: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 8G}
  guests:
    110:
      node: pve1
      config: {memory: 32, kvm: 0, name: db, scsi0: "tank:vm-110-disk-0,size=128M"}
      replicate: {pve2: {schedule: "*/15", last_sync: 4m}}
      guest_agent: false
allow:
  data.user: another account sent the recorded requests
  data.tokenid: likewise
  data.net0: its address is random
  data.b[al]*: what QEMU itself counts is not simulated
  data.proxmox-support: likewise
ignore-lines:
  "losetup": how the recorded cluster imitated volumes
  "TIME +SENT": the imitated zfs printed no progress
replay:
  - drill-0-replication-before-schedule-now
  - advance: 75
  - drill-0-replication-before-status
  - drill-0-replication-before-log
  - control:
      path: /lab/shell
      node: pve2
      argv: [zfs, clone, "tank/vm-110-disk-0@__replicate_110-0_1795413660__", tank/vm-9110-disk-0]
  - drill-1-create
  - drill-1-config
  - drill-1-start
  - advance: 2
  - drill-1-current
  - drill-1-agent-ping-not-configured
  - drill-1-agent-set
  - drill-1-agent-ping-pending
  - drill-1-replication-1-schedule-now
  - advance: 75
  - drill-1-replication-1-status
  - {send: [POST, /nodes/pve1/replication/110-0/schedule_now, {}], answer: ""}
  - advance: 75
  - {send: [POST, /nodes/pve2/qemu/9110/status/stop, {}], answer: "UPID:"}
  - advance: 5
  - drill-1-restart-start
  - drill-1-agent-ping-not-running
  - drill-1-agent-interfaces-not-running
  - drill-1-source-migrate-precondition
  - drill-1-replication-3-schedule-now
  - advance: 75
  - drill-1-destroy-running
  - drill-1-stop
  - drill-1-destroy
  - drill-1-replication-after-destroy-schedule-now
  - advance: 75
  - drill-1-replication-after-destroy-status
  - drill-1-replication-after-destroy-log
  - advance: 300
  - drill-1-replication-after-destroy-again-schedule-now
  - advance: 75
  - drill-1-replication-after-destroy-again-status
  - drill-1-replication-after-destroy-again-log
  - drill-2-disable-job
  - drill-2-schedule-now-disabled
  - drill-2-status-disabled
  - drill-2-node-replication-disabled
  - drill-2-cluster-replication-disabled
  - drill-2-enable-job
  - drill-2-replication-after-schedule-now
  - advance: 75
  - drill-2-replication-after-status
  - drill-2-replication-after-log
  - control:
      path: /lab/shell
      node: pve2
      argv: [zfs, clone, "tank/vm-110-disk-0@__replicate_110-0_1795414380__", tank/vm-9110-disk-0]
  - drill-3-delete-job
  - advance: 75
  - drill-3-cluster-replication-after-delete
  - drill-3-log
