---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# Three unequal AMD nodes with Ceph. The router and name server is a pair of OPNsense VMs, kept apart by an HA rule.
# The Ansible controller runs in the Docker VM, on another VLAN, and reaches the nodes through that router. All guests
# are HA-managed.
name: closet
start: '2026-11-23 10:07:00'
node_defaults:
  release: 9.1
  upgrade: 9.2
  boot: 60s
  uptime: 30d
  memory: 16G
  memory_used: 4G
  address: 10.0.0.1<n>
  links: [10.0.7.1<n>]
  network:
    nic0: {speed: 1Gbit}
    nic1: {speed: 2.5Gbit, address: 10.0.9.1<n>/24}
    vmbr0: {ports: nic0, address: 10.0.0.1<n>/24, gateway: 10.0.0.1, vlan_aware: true, speed: 1Gbit}
    vmbr0.7: {address: 10.0.7.1<n>/24, speed: 1Gbit}
nodes:
  pve1:
    cpu: {preset: epyc-7302, without: [clwb, rdpid, wbnoinvd], sockets: 1, cores: 4, cpus: 4}
  pve2:
    cpu: {preset: epyc-7302, sockets: 1, cores: 6, cpus: 6}
  pve3:
    cpu: {preset: epyc-7302, sockets: 1, cores: 8, cpus: 16}
    memory: 32G
zones:
  lan: {type: vlan, bridge: vmbr0}
vnets:
  wan: {zone: lan, tag: 20}
  users: {zone: lan, tag: 30}
  sync: {zone: lan, tag: 40}
  servers: {zone: lan, tag: 60}
ceph:
  pools:
    vms: {size: 3, min_size: 2}
  recovery: 40s
storages:
  local: {type: dir, path: /var/lib/vz, content: [iso, vztmpl, backup, snippets], size: 200G}
  ceph: {type: rbd, pool: vms, content: [images, rootdir], size: 900G}
  nas: {type: nfs, server: 10.0.0.5, export: /backup, content: [backup], size: 4T}
guests:
  100:
    node: pve3
    name: docker
    memory: 12G
    memory_used: 9G
    cores: 4
    cpu: x86-64-v2-AES
    scsi0: ceph:120G
    net: servers
    agent: 1
    onboot: 1
    ha: true
    boot_time: 60s
    addresses: [10.0.60.50/24]
  101:
    node: pve1
    type: ct
    name: jump
    memory: 1G
    disk: ceph:8G
    net: servers
    onboot: 1
    ha: true
    boot_time: 10s
  122:
    node: pve2
    name: fw1
    ostype: other
    memory: 4G
    memory_used: 3.7G
    balloon: 0
    cores: 2
    cpu: x86-64-v2-AES
    machine: q35
    bios: ovmf
    efidisk: ceph
    scsi0: ceph:20G
    net: [vmbr0, wan, users, sync, servers]
    agent: 1
    onboot: 1
    ha: true
    boot_time: 60s
    addresses: [10.0.0.2/24, 10.0.0.1/24, 10.0.60.1/24]
  123:
    node: pve3
    name: fw2
    ostype: other
    memory: 4G
    memory_used: 3.7G
    balloon: 0
    cores: 2
    cpu: x86-64-v2-AES
    machine: q35
    bios: ovmf
    efidisk: ceph
    scsi0: ceph:20G
    net: [vmbr0, wan, users, sync, servers]
    agent: 1
    onboot: 1
    ha: true
    boot_time: 60s
    addresses: [10.0.0.3/24]
  900: {node: pve3, name: tpl, memory: 2G, scsi0: 'ceph:4G', cloudinit: ceph, template: true}
ha:
  rules:
    routers: {type: resource-affinity, resources: ['vm:122', 'vm:123'], affinity: negative}
backup_jobs:
  nightly: {schedule: '02:00', storage: nas, all: true}
routine: {backup: 2m, daily_update: 40s, pvestatd: 10s}
