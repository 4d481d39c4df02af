---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# Three nodes by OpenTofu: SDN, each guest HA with a preferred node and replicated to both others, PBS as a VM.
name: tofu
start: '2026-11-23 10:07:00'
node_defaults:
  release: 9.1
  upgrade: 9.2
  boot: 60s
  uptime: 35d
  address: 10.0.0.1<n>
  network:
    nic0: {speed: 1Gbit}
    vmbr0:
      ports: nic0
      address: 10.0.0.1<n>/24
      gateway: 10.0.0.1
      vlan_aware: true
      speed: 1Gbit
  cpu: core-i5-8500
  memory: 32G
  zfs_cache: 3G
nodes: [pve1, pve2, pve3]
zones: {lan: {type: vlan, bridge: vmbr0}}
vnets: {server: {zone: lan, tag: 50}, storage: {zone: lan, tag: 20}}
storages:
  local:
    type: dir
    path: /var/lib/vz
    content: [iso, vztmpl, backup, snippets]
    size: 90G
  local-zfs:
    type: zfspool
    pool: rpool/data
    sparse: true
    content: [images, rootdir]
    size: 450G
  pbs: {type: pbs, server: 10.0.20.2, datastore: main, size: 2T}
volumes:
  - {storage: local, volume: snippets/vendor.yaml, size: 1K}
guests:
  100:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: mqtt01
      memory: 512
      net0: name=eth0,bridge=server,firewall=1,hwaddr=BC:24:11:00:00:64,ip=dhcp,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-100-disk-0,size=2G
      swap: 512
      unprivileged: 1
      startup: order=2,up=0
    ha: true
    replicate: {pve2: {schedule: '*/15'}, pve3: {schedule: '*/15'}}
  104:
    node: pve2
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: mon01
      memory: 1024
      net0: name=eth0,bridge=server,firewall=1,hwaddr=BC:24:11:00:00:68,ip=dhcp,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-104-disk-0,size=2G
      swap: 512
      unprivileged: 1
      startup: order=2,up=0
    ha: true
    replicate: {pve1: {schedule: '*/15'}, pve3: {schedule: '*/15'}}
  105:
    node: pve3
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: proxy01
      memory: 512
      net0: name=eth0,bridge=server,firewall=1,hwaddr=BC:24:11:00:00:69,ip=dhcp,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-105-disk-0,size=2G
      swap: 512
      unprivileged: 1
      startup: order=2,up=0
    ha: true
    replicate: {pve1: {schedule: '*/15'}, pve2: {schedule: '*/15'}}
  106:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: dns01
      memory: 1024
      net0: name=eth0,bridge=server,firewall=1,hwaddr=BC:24:11:00:00:6A,gw=10.0.50.1,ip=10.0.50.2/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-106-disk-0,size=4G
      swap: 512
      unprivileged: 1
      startup: order=1,up=30
    ha: true
    replicate: {pve2: {schedule: '*/15'}, pve3: {schedule: '*/15'}}
  107:
    node: pve2
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: dns02
      memory: 1024
      net0: name=eth0,bridge=server,firewall=1,hwaddr=BC:24:11:00:00:6B,gw=10.0.50.1,ip=10.0.50.3/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-107-disk-0,size=4G
      swap: 512
      unprivileged: 1
      startup: order=1,up=30
    ha: true
    replicate: {pve1: {schedule: '*/15'}, pve3: {schedule: '*/15'}}
  108:
    node: pve3
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: git01
      memory: 1024
      net0: name=eth0,bridge=server,firewall=1,hwaddr=BC:24:11:00:00:6C,ip=dhcp,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-108-disk-0,size=16G
      swap: 512
      unprivileged: 1
      startup: order=2,up=0
    ha: true
    replicate: {pve1: {schedule: '*/15'}, pve2: {schedule: '*/15'}}
  101:
    node: pve2
    name: home
    memory: 4096
    cores: 4
    scsi0: local-zfs:32G,discard=on
    onboot: 1
    agent: enabled=1,freeze-fs-on-backup=0
    bios: ovmf
    efidisk: local-zfs
    net: server
    cpu: x86-64-v2-AES
    write_rate: 200K
    ha: true
    replicate: {pve1: {schedule: '*/1'}, pve3: {schedule: '*/1'}}
  102:
    node: pve3
    name: pbs01
    memory: 4096
    cores: 4
    scsi0: local-zfs:50G,discard=on
    onboot: 1
    agent: 1
    bios: ovmf
    efidisk: local-zfs
    net: storage,firewall=1
    cpu: x86-64-v2-AES
    addresses: [10.0.20.2/24]
    ha: true
    replicate: {pve1: {schedule: '*/15'}, pve2: {schedule: '*/15'}}
  103:
    node: pve1
    name: media01
    memory: 4096
    cores: 4
    scsi0: local-zfs:32G,discard=on
    onboot: 1
    agent: 1
    net: server
    cpu: host
    startup: order=2
    cicustom: vendor=local:snippets/vendor.yaml
    cloudinit: local-zfs
    ipconfig0: ip=dhcp
    ha: true
    replicate: {pve2: {schedule: '*/15'}, pve3: {schedule: '*/15'}}
ha:
  rules:
    home100: {type: node-affinity, resources: ['ct:100'], nodes: ['pve1:2', 'pve2:1', 'pve3:1']}
    home104: {type: node-affinity, resources: ['ct:104'], nodes: ['pve1:1', 'pve2:2', 'pve3:1']}
    home105: {type: node-affinity, resources: ['ct:105'], nodes: ['pve1:1', 'pve2:1', 'pve3:2']}
    home106: {type: node-affinity, resources: ['ct:106'], nodes: ['pve1:2', 'pve2:1', 'pve3:1']}
    home107: {type: node-affinity, resources: ['ct:107'], nodes: ['pve1:1', 'pve2:2', 'pve3:1']}
    home108: {type: node-affinity, resources: ['ct:108'], nodes: ['pve1:1', 'pve2:1', 'pve3:2']}
    home101: {type: node-affinity, resources: ['vm:101'], nodes: ['pve1:1', 'pve2:2', 'pve3:1']}
    home102: {type: node-affinity, resources: ['vm:102'], nodes: ['pve1:1', 'pve2:1', 'pve3:2']}
    home103: {type: node-affinity, resources: ['vm:103'], nodes: ['pve1:2', 'pve2:1', 'pve3:1']}
backup_jobs: {nightly: {schedule: '02:00', storage: pbs, all: true, exclude: [102]}}
routine: {backup: 2m, daily_update: 40s, pvestatd: 10s}
