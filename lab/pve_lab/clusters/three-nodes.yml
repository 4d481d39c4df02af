---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A small cluster as many people run it: Ceph for what must survive a node, local ZFS with replication for what must be
# fast, a separate network for migrations.
name: demo
seed: 7

node_defaults:
  release: 9.2
  cpu: epyc-7543
  memory: 128G
  address: 10.0.0.1<n>
  links: [10.0.1.1<n>, 10.0.2.1<n>]
  network:
    eno1: {address: 10.0.1.1<n>/24, speed: 1Gbit, comments: corosync}
    eno2: {address: 10.0.2.1<n>/24, speed: 1Gbit, comments: corosync}
    enp65s0f0: {speed: 10Gbit, mtu: 9000}
    enp65s0f1: {speed: 10Gbit}
    vmbr0: {address: 10.0.0.1<n>/24, gateway: 10.0.0.1, ports: enp65s0f1, speed: 10Gbit, vlan_aware: true}
    vmbr1: {address: 10.0.3.1<n>/24, ports: enp65s0f0, speed: 10Gbit, mtu: 9000, comments: migration}

nodes: [pve1, pve2, pve3]

datacenter:
  migration: {type: secure, network: 10.0.3.0/24}
  crs: {ha: static}
  keyboard: de

storages:
  local: {type: dir, path: /var/lib/vz, content: "iso,vztmpl,snippets", size: 100G, used: 9G}
  tank: {type: zfspool, pool: tank/vm, content: "images,rootdir", sparse: true, size: 3500G}
  ceph: {type: rbd, pool: vms, monhost: "10.0.0.11 10.0.0.12 10.0.0.13", content: "images,rootdir", size: 12T}
  nas: {type: nfs, server: 10.0.0.5, export: /export/pve, content: "iso,vztmpl,backup", size: 20T, used: 6T}

guests:
  9000: {node: pve1, name: debian13-template, disk: "ceph:8G", template: true, agent: 1}

  100:
    node: pve1
    name: web1
    cores: 4
    memory: 8G
    disk: ceph:32G
    agent: 1
    tags: [web, production]
    dirty_rate: 40M
    ha: true
  101:
    node: pve1
    name: db1
    cores: 8
    memory: 16G
    agent: 1
    disks:
      scsi0: {storage: tank, size: 32G, used: 9G, write_rate: 200K}
      scsi1: {storage: tank, size: 200G, used: 60G, write_rate: 2M, discard: "on", iothread: 1}
    tags: [database, production]
    dirty_rate: 90M
    replicate:
      pve2: {schedule: "*/15", last_sync: 8m, comment: standby}
      pve3: {schedule: "*/30", last_sync: 21m}
  102:
    node: pve1
    name: mail
    cores: 2
    memory: 4G
    disk: {storage: tank, size: 40G, used: 14G, write_rate: 300K}
    tags: production
  103:
    node: pve1
    name: win2022
    machine: pc-q35-10.1
    ostype: win11
    cores: 4
    memory: 8G
    efidisk: ceph
    tpm: ceph
    disk: ceph:80G
    tags: windows
    dirty_rate: 25M
    ha: {state: started, max_relocate: 2}
  104: {node: pve1, name: build, memory: 8G, disk: "ceph:60G", running: false}
  105: {node: pve1, name: app1, clone_of: 9000, memory: 4G, cloudinit: ceph, ciuser: admin, ipconfig0: ip=dhcp, tags: web}
  200: {node: pve1, type: ct, name: dns1, memory: 512, disk: "ceph:4G", tags: infra}
  201: {node: pve1, type: ct, name: proxy1, cores: 2, memory: 1G, disk: "tank:8G", tags: infra, replicate: [pve2]}
  202: {node: pve1, type: ct, name: metrics, cores: 2, memory: 4G, disk: "ceph:30G", shutdown: 8s, ha: true}

  110: {node: pve2, name: web2, cores: 4, memory: 8G, disk: "ceph:32G", agent: 1, tags: [web, production], ha: true}
  111:
    node: pve2
    name: db2
    cores: 8
    memory: 16G
    disk: {storage: tank, size: 200G, used: 55G, write_rate: 1M}
    tags: [database, production]
    replicate: {pve1: {schedule: "*/15"}}
  210: {node: pve2, type: ct, name: dns2, memory: 512, disk: "ceph:4G", tags: infra}

  120: {node: pve3, name: gitlab, cores: 4, memory: 16G, disk: "ceph:150G", agent: 1, iso: "nas:iso/debian-13.iso"}
  121: {node: pve3, name: backup-proxy, memory: 4G, disk: "tank:64G", snapshots: [before-upgrade]}

ha:
  settled: true
  rules:
    licence: {type: node-affinity, resources: [vm:103], nodes: [pve1, pve2, pve3], strict: true, comment: all licensed}

backup_jobs:
  nightly: {schedule: "21:00", storage: nas, all: true, exclude: [104], mode: snapshot, prune-backups: "keep-last=7"}

users:
  automation@pve: {comment: runs the playbooks, password: lab, tokens: {mobility: {privsep: false}}}
  auditor@pve: {password: lab, tokens: {ro: {privsep: false}}}
acl:
  - {path: /, who: automation@pve, role: Administrator}
  - {path: /, who: auditor@pve, role: PVEAuditor}

tasks:
  - {node: pve2, type: vzdump, ago: 9h, duration: 14m}
  - {node: pve1, type: vzdump, ago: 9h, duration: 22m}
  - {node: pve1, type: qmigrate, id: 102, ago: 3d, duration: 48s}
