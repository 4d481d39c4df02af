---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Guests become HA resources, are started by the HA manager and moved by it.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir,vztmpl,iso,backup,snippets"}
    shr: {type: dir, path: /srv/shared, content: "images,rootdir,vztmpl,iso", shared: true}
  guests:
    100: {node: pve1, name: vm100, config: {memory: 64, scsi0: "dira:100/vm-100-disk-0.qcow2,size=1G"}, tags: [a, b], running: false}
    110: {node: pve1, name: vm110, config: {memory: 64, scsi0: "dira:110/vm-110-disk-0.qcow2,size=1G"}, running: false}
    111: {node: pve1, name: vm111, config: {memory: 64, scsi0: "shr:111/vm-111-disk-0.qcow2,size=1G",
                                            net0: "virtio=BC:24:11:00:00:01,bridge=vmbr0"}, running: false}
    200: {node: pve1, type: ct, name: ct200, config: {memory: 64, rootfs: "dira:200/subvol-200-disk-0.subvol,size=0T"}, running: false}
  ha: {master: pve3}
allow:
  "data[[]].status": the recorded LRMs had been active before, and stay so for ten minutes
  data.lrm_status.*.results*: results have random names
replay:
  - ha-index
  - cluster-ha-index
  - ha-status-index
  - ha-status-empty
  - {name: ha-manager-status-empty, allow: {data.lrm_status*: the recorded LRMs had been active before}}
  - ha-groups
  - ha-groups-create
  - ha-rules-empty
  - control: {path: /lab/shell, node: pve1, argv: [ha-manager, add, "vm:111", --state, stopped, --max_restart, "1", --max_relocate, "1", --comment, ha vm]}
  - ha-resource-add-dup
  - ha-resource-add-dup-short
  - ha-resource-add-unknown
  - ha-resource-add-bad-sid
  - ha-resource-add-bad-state
  - ha-resource-add-with-group
  - ha-resource-add-noperm
  - ha-resource-add-local-disk
  - ha-resource-list
  - ha-resource-get
  - ha-resource-get-short
  - ha-resource-list-type
  - advance: 6
  - ha-status-stopped
  - ha-resource-update-state
  - ha-resource-update-digest-mismatch
  - ha-resource-update-unknown
  - advance: 40
  - ha-status-started
  - ha-cluster-resources
  - name: ha-qemu-status
    allow: {data.running-*: the recorded QEMU did not tell, "data.disk[rw]*": likewise, data.blockstat: likewise}
  - ha-migrate-precondition
  - ha-managed-migrate
  - ha-status-after-migrate-request
  - advance: 30
  - ha-tasks-after-migrate
  - ha-resource-migrate
  - ha-resource-migrate-unknown
