---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# Two nodes without a QDevice or HA, by Ansible: two replicated VMs, media containers with a bind mount, PBS outside.
name: duo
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
nodes: [pve1, pve2]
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
    size: 472G
    per_node: {pve2: {size: 230G}}
  pbs: {type: pbs, server: 10.0.0.9, datastore: main, size: 400G}
guests:
  100:
    node: pve1
    name: admin
    memory: 8192
    cores: 4
    scsi0: local-zfs:64G
    onboot: 1
    agent: 1
  200:
    node: pve1
    name: home
    memory: 4096
    cores: 2
    scsi0: local-zfs:32G,discard=on
    onboot: 1
    agent: 1
    bios: ovmf
    efidisk: local-zfs
    replicate: [pve2]
  110:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: vpn
      memory: 256
      net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:6E,gw=10.0.0.1,ip=10.0.0.110/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-110-disk-0,size=4G
      swap: 512
      unprivileged: 1
      lxc.cgroup2.devices.allow: c 10:200 rwm
      lxc.mount.entry: /dev/net/tun dev/net/tun none bind,create=file
  118:
    node: pve1
    name: vault
    memory: 2048
    cores: 1
    scsi0: local-zfs:10G
    onboot: 1
    agent: 1
    cpu: Skylake-Client-noTSX-IBRS
    replicate: [pve2]
    cloudinit: local-zfs
    ipconfig0: ip=10.0.0.118/24,gw=10.0.0.1
  120:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: media
      memory: 2048
      net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:78,gw=10.0.0.1,ip=10.0.0.120/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-120-disk-0,size=16G
      swap: 512
      unprivileged: 1
      mp0: /mnt/usb-media,mp=/media
      lxc.cgroup2.devices.allow: c 226:128 rwm
      lxc.mount.entry: /dev/dri dev/dri none bind,optional,create=dir
  121:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: fetch
      memory: 2048
      net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:79,gw=10.0.0.1,ip=10.0.0.121/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-121-disk-0,size=8G
      swap: 512
      unprivileged: 1
      mp0: /mnt/usb-media,mp=/media
      lxc.cgroup2.devices.allow: c 10:200 rwm
      lxc.mount.entry: /dev/net/tun dev/net/tun none bind,create=file
  123:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: shows
      memory: 1024
      net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:7B,gw=10.0.0.1,ip=10.0.0.123/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-123-disk-0,size=8G
      swap: 512
      unprivileged: 1
      mp0: /mnt/usb-media,mp=/media
  124:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: films
      memory: 1024
      net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:7C,gw=10.0.0.1,ip=10.0.0.124/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-124-disk-0,size=8G
      swap: 512
      unprivileged: 1
      mp0: /mnt/usb-media,mp=/media
  125:
    node: pve1
    name: requests
    memory: 3072
    cores: 2
    scsi0: local-zfs:20G
    onboot: 1
    agent: 1
    cpu: Skylake-Client-noTSX-IBRS
    cloudinit: local-zfs
    ipconfig0: ip=10.0.0.125/24,gw=10.0.0.1
  117:
    node: pve2
    type: ct
    config: |
      arch: amd64
      cores: 1
      features: nesting=1
      hostname: dns2
      memory: 1024
      net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:75,gw=10.0.0.1,ip=10.0.0.117/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-zfs:subvol-117-disk-0,size=4G
      swap: 512
      unprivileged: 1
  127:
    node: pve2
    name: budget
    memory: 2048
    cores: 1
    scsi0: local-zfs:10G
    onboot: 1
    agent: 1
    cpu: Skylake-Client-noTSX-IBRS
    cloudinit: local-zfs
    ipconfig0: ip=10.0.0.127/24,gw=10.0.0.1
  128:
    node: pve2
    name: admin2
    memory: 8192
    cores: 2
    scsi0: {storage: local-zfs, size: 64G, used: 2.3G}
    onboot: 0
    agent: 1
    running: false
    protection: 1
    machine: q35
    cloudinit: local-zfs
    ipconfig0: ip=10.0.0.128/24,gw=10.0.0.1
backup_jobs: {daily: {schedule: '02:30', storage: pbs, vmid: [100, 118, 127]}}
routine: {backup: 2m, daily_update: 40s, pvestatd: 10s}
