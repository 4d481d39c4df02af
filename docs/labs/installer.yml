---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Three nodes as the installer leaves them, with local-lvm and one link. A NAS and a ZFS pool were added later.
# make lab CLUSTER=docs/labs/installer.yml SPEED=20
name: office
seed: 4

node_defaults:
  release: 9.1
  upgrade: 9.2
  cpu: xeon-gold-6148
  memory: 64G
  address: 10.0.0.1<n>
  network:
    eno1: {speed: 1Gbit}
    vmbr0: {address: 10.0.0.1<n>/24, gateway: 10.0.0.1, ports: eno1, speed: 1Gbit}

nodes:
  pve1: {usb: ["0529:0001"]}
  pve2: {}
  pve3: {}

storages:
  local: {type: dir, path: /var/lib/vz, content: "iso,vztmpl,backup", size: 94G}
  local-lvm: {type: lvmthin, vgname: pve, thinpool: data, content: "images,rootdir", size: 800G}
  nas: {type: nfs, server: 10.0.0.5, export: /volume1/pve, content: "images,rootdir,iso,backup", size: 8T}
  tank: {type: zfspool, pool: tank, content: "images,rootdir", nodes: [pve1], size: 1T}
  zfs2: {type: zfspool, pool: tank, content: "images,rootdir", nodes: [pve2], size: 1T}

guests:
  100: {node: pve1, name: accounts, memory: 2G, disk: "local-lvm:8G", iso: "local:iso/virtio-win.iso", agent: 1}
  101: {node: pve1, name: erp, memory: 2G, disk: "tank:8G"}
  102: {node: pve1, name: wiki, memory: 1G, disk: "tank:4G", snapshots: [before-update]}
  103: {node: pve1, name: licence, memory: 1G, disk: "local-lvm:8G", usb0: "host=0529:0001"}
  104: {node: pve2, name: mail, memory: 2G, disk: "local-lvm:8G"}
  105: {node: pve2, name: web, memory: 1G, disk: "nas:8G", ha: true, tags: [web]}
  106: {node: pve3, name: shop, memory: 1G, disk: "local-lvm:8G", tags: [web]}
  200: {node: pve2, type: ct, name: dns, memory: 512M, disk: "local-lvm:2G", tags: [dns]}

ha: {settled: true}

backup_jobs:
  nightly: {schedule: "21:00", storage: nas, all: true, mode: snapshot}

users:
  ansible@pve: {comment: runs the playbooks, tokens: {mobility: {privsep: false, secret: 11111111-2222-4333-8444-555555555555}}}
acl:
  - {path: /, who: ansible@pve, role: Administrator}
