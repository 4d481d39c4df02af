---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# Five unlike machines with local ZFS. The nodes' gateway is an OPNsense VM, and their name server another VM, both on
# pve1. vmbr0 is the uplink on pve1, but the LAN on every other node. Three k3s members, a GPU VM, a recorder, and PBS
# in a container.
name: gate
start: '2026-11-23 10:07:00'
node_defaults:
  release: 9.1
  upgrade: 9.2
  boot: 60s
  uptime: 35d
  cpu: core-i5-8500
  zfs_cache: 1G
  memory_used: 1.5G
  address: 10.0.0.1<n>
  network:
    nic0: {speed: 2.5Gbit}
    vmbr0: {ports: nic0, address: 10.0.0.1<n>/24, gateway: 10.0.0.1, speed: 2.5Gbit}
nodes:
  pve1:
    cpu: n100
    memory: 16G
    network:
      nic0: {speed: 1Gbit}
      nic1: {speed: 2.5Gbit}
      vmbr0: {ports: nic0, address: 10.0.99.11/24, speed: 1Gbit}
      vmbr25: {ports: nic1, address: 10.0.0.11/24, gateway: 10.0.0.1, speed: 2.5Gbit}
  pve2:
    memory: 32G
    cpu: {preset: core-i5-8500, without: [adx, rdseed, smap, clflushopt], cores: 4, cpus: 4}
  pve3:
    memory: 8G
    cpu: {preset: core-i5-8500, without: [adx, rdseed, smap, clflushopt, aes], cores: 2, cpus: 4}
    network:
      nic0: {speed: 1Gbit}
      nic1: {speed: 1Gbit}
      nic2: {speed: 1Gbit}
      vmbr0: {ports: nic0, address: 10.0.0.13/24, gateway: 10.0.0.1, speed: 1Gbit}
      vmbr1: {ports: nic1, speed: 1Gbit}
      vmbr2: {ports: nic2, speed: 1Gbit}
  pve4:
    memory: 8G
    cpu: {preset: epyc-7302, sockets: 1, cores: 2, cpus: 2}
  pve5:
    memory: 64G
    cpu: {preset: epyc-7543, sockets: 1, cores: 6, cpus: 12}
    pci: ['0000:b3:00.0']
storages:
  local: {type: dir, path: /var/lib/vz, content: [iso, vztmpl, backup, snippets], size: 90G}
  local-zfs:
    type: zfspool
    pool: rpool/data
    sparse: true
    content: [images, rootdir]
    size: 440G
    per_node:
      pve1: {size: 340G}
      pve3: {size: 230G}
      pve4: {size: 110G}
  fast:
    type: zfspool
    pool: fast
    sparse: true
    content: [images, rootdir]
    size: 1.8T
    nodes: [pve2, pve5]
  big:
    type: zfspool
    pool: big
    sparse: true
    content: [images, rootdir]
    size: 20T
    nodes: [pve5]
  video:
    type: zfspool
    pool: video
    sparse: true
    content: [images, rootdir]
    size: 2.7T
    nodes: [pve4]
  pbs: {type: pbs, server: 10.0.0.103, datastore: main, size: 700G}
volumes:
  - {storage: local, volume: snippets/k3s.yaml, size: 1K}
guests:
  100:
    node: pve1
    type: ct
    name: docker1
    memory: 2G
    memory_used: 500M
    disk: local-zfs:24G
    net: [vmbr0, vmbr25]
    features: keyctl=1,nesting=1
    onboot: 1
    boot_time: 10s
  101:
    node: pve1
    name: router
    ostype: other
    memory: 4G
    cores: 4
    scsi0: local-zfs:32G
    net: [vmbr0, vmbr25]
    agent: 1
    onboot: 1
    boot_time: 60s
    addresses: [10.0.0.1/24]
  102:
    node: pve1
    name: names
    memory: 8G
    memory_used: 4G
    cores: 2
    scsi0: local-zfs:100G
    net: vmbr25
    agent: 1
    onboot: 1
    boot_time: 60s
    addresses: [10.0.0.53/24]
  107:
    node: pve1
    name: k3s1
    memory: 4G
    cores: 2
    cpu: host
    scsi0: local-zfs:200G
    cloudinit: local-zfs
    cicustom: user=local:snippets/k3s.yaml
    ipconfig0: ip=dhcp
    net: vmbr25
    agent: 1
    onboot: 1
    boot_time: 40s
  111:
    node: pve1
    type: ct
    name: tunnel
    memory: 512
    disk: local-zfs:2G
    net: vmbr0
    onboot: 1
    boot_time: 10s
  103:
    node: pve2
    type: ct
    name: backup
    memory: 4G
    disk: fast:700G
    net: name=eth0,bridge=vmbr0,ip=10.0.0.103/24,gw=10.0.0.1
    onboot: 1
    boot_time: 10s
  109:
    node: pve3
    name: k3s2
    memory: 4G
    cores: 2
    cpu: host
    scsi0: local-zfs:200G
    cloudinit: local-zfs
    cicustom: user=local:snippets/k3s.yaml
    ipconfig0: ip=dhcp
    net: vmbr0
    agent: 1
    onboot: 1
    boot_time: 40s
  116:
    node: pve3
    name: home
    memory: 2G
    cores: 2
    cpu: host
    bios: ovmf
    efidisk: local-zfs
    scsi0: local-zfs:40G
    net: [vmbr0, vmbr1, vmbr2]
    agent: 1
    onboot: 1
    boot_time: 40s
  112:
    node: pve4
    type: ct
    name: docker2
    memory: 2G
    disk: local-zfs:24G
    features: keyctl=1,nesting=1
    onboot: 1
    boot_time: 10s
  113:
    node: pve4
    type: ct
    name: recorder
    memory: 4G
    disk: local-zfs:20G
    mp0: video:500G,mp=/media
    dev0: /dev/dri/renderD128
    onboot: 1
    boot_time: 20s
  105:
    node: pve5
    name: k3s3
    memory: 48G
    cores: 10
    cpu: host
    scsi0: fast:1500G
    cloudinit: fast
    cicustom: user=local:snippets/k3s.yaml
    ipconfig0: ip=dhcp
    net: vmbr0
    agent: 1
    onboot: 1
    boot_time: 40s
    machine: q35
    bios: ovmf
    efidisk: fast
    scsi1: big:18000G
    hostpci0: 0000:b3:00.0,pcie=1
backup_jobs:
  nightly: {schedule: '22:30', storage: pbs, all: true, exclude: [103, 105]}
routine: {backup: 2m, daily_update: 40s, pvestatd: 10s}
