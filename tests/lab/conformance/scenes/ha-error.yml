---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A node dies right after a guest has left it, and the HA manager, which was there, has not noticed: the service is in
# error although the guest runs (timeline 12f). What is refused then, and the way out.
cluster:
  nodes: {pve1: {address: 10.77.0.1}, pve2: {address: 10.77.0.2}, pve3: {address: 10.77.0.3}}
  storages:
    shr: {type: dir, path: /srv/shared, content: "images,rootdir", shared: true}
  guests:
    130:
      node: pve1
      ha: {comment: lab}
      config: {name: ha-app, kvm: 0, memory: 32, scsi0: "shr:130/vm-130-disk-0.qcow2,size=64M"}
  ha: {master: pve1}
allow:
  data.lrm_status.*.results*: results have random names
  data.manager_status.node_request: the recorded nodes had been in maintenance mode before
  "data.b[al]*": what QEMU itself counts is not simulated
  "data.disk[rw]*": likewise
  data.proxmox-support: likewise
  data.user: the recorded requests were those of another user
  data.tokenid: likewise
replay:
  - advance: 26
  - {send: [POST, /nodes/pve1/qemu/130/migrate, {target: pve2, online: 1}], answer: "UPID:pve1:hamigrate"}
  - advance: 20.2
  - control: {path: /lab/node, node: pve1, action: power-off}
  - advance: 8
  - control: {path: /lab/node, node: pve1, action: power-on, boot_seconds: 15}
  - advance: 146
  - ha-error-current
  - ha-error-manager-status
  - ha-error-guest-current
  - ha-error-migrate
  - ha-error-migrate-after
  - ha-error-resource-migrate
  - ha-error-set-started
  - ha-error-set-started-after
  # Right after a round of the HA manager.
  - advance: 2
  - ha-error-set-disabled
  - ha-error-set-disabled-after-5s
  - advance: 9
  - ha-error-set-disabled-after-10s
  - advance: 5
  - ha-error-set-disabled-after-15s
  - advance: 70
  - ha-error-recovered-set-started
  - advance: 6
  - ha-error-recovered-after-6s
  - advance: 6
  - {name: ha-error-recovered-after-12s, allow: &slow {"data[[]].stat*": the recorded VM starts without KVM}}
  - advance: 6
  - {name: ha-error-recovered-after-18s, allow: *slow}
  - advance: 6
  - {name: ha-error-recovered-after-24s, allow: *slow}
