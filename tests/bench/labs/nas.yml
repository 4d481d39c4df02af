---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# Three unequal nodes and a left-over QDevice, by Terraform (Telmate): VMs with cpu host on NFS, containers on LVM-thin, PBS in a container.
name: nas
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
  memory: 64G
nodes:
  pve1: {cpu: {preset: epyc-9354, sockets: 1, cores: 8, cpus: 16}}
  pve2:
    cpu: {preset: epyc-7543, model: AMD Ryzen 7 5825U, sockets: 1, cores: 8, cpus: 16}
  pve3:
    memory: 32G
    cpu:
      preset: epyc-7543
      model: AMD Ryzen 9 5900XT 16-Core Processor
      sockets: 1
      cores: 16
      cpus: 32
qdevice: true
storages:
  local:
    type: dir
    path: /var/lib/vz
    content: [iso, vztmpl, backup, snippets]
    size: 90G
  local-lvm:
    type: lvmthin
    vgname: pve
    thinpool: data
    content: [images, rootdir]
    size: 800G
  vmdisks:
    type: nfs
    server: 10.0.0.5
    export: /disks
    content: [images]
    size: 8T
    speed: 110MB/s
  isos:
    type: nfs
    server: 10.0.0.5
    export: /isos
    content: [iso]
    size: 8T
    speed: 110MB/s
  pbs-main: {type: pbs, server: 10.0.0.50, datastore: main, size: 3.4T}
  pbs-daily: {type: pbs, server: 10.0.0.50, datastore: daily, size: 870G}
guests:
  103:
    node: pve1
    name: control01
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.103/24,gw=10.0.0.1
  111:
    node: pve1
    name: k8s-controller01
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.111/24,gw=10.0.0.1
  112:
    node: pve1
    name: k8s-controller02
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.112/24,gw=10.0.0.1
  113:
    node: pve1
    name: k8s-controller03
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.113/24,gw=10.0.0.1
  114:
    node: pve1
    name: k8s-worker01
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.114/24,gw=10.0.0.1
  115:
    node: pve1
    name: k8s-worker02
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.115/24,gw=10.0.0.1
  116:
    node: pve1
    name: k8s-worker03
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.116/24,gw=10.0.0.1
  117:
    node: pve1
    name: k8s-worker04
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.117/24,gw=10.0.0.1
  118:
    node: pve1
    name: k8s-worker05
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.118/24,gw=10.0.0.1
  119:
    node: pve1
    name: k8s-worker06
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0
    cloudinit: vmdisks
    ipconfig0: ip=10.0.0.119/24,gw=10.0.0.1
  107:
    node: pve1
    name: utilities01
    memory: 12288
    cores: 4
    scsi0: vmdisks:40G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 4915M
    net: vmbr0,tag=40
    cloudinit: vmdisks
    ipconfig0: ip=10.0.40.107/24,gw=10.0.40.1
  109:
    node: pve2
    name: syslog01
    memory: 8192
    cores: 8
    scsi0: vmdisks:50G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0,tag=40
    cloudinit: vmdisks
    ipconfig0: ip=10.0.40.109/24,gw=10.0.40.1
  108:
    node: pve2
    name: photos01
    memory: 12288
    cores: 10
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 4915M
    net: vmbr0,tag=40
    cloudinit: vmdisks
    ipconfig0: ip=10.0.40.108/24,gw=10.0.40.1
  106:
    node: pve2
    name: forge01
    memory: 8192
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 3276M
    net: vmbr0,tag=40
    cloudinit: vmdisks
    ipconfig0: ip=10.0.40.106/24,gw=10.0.40.1
  121:
    node: pve2
    name: runner01
    memory: 2048
    cores: 2
    scsi0: vmdisks:20G
    onboot: 1
    agent: 1
    cpu: host
    bios: ovmf
    machine: q35
    efidisk: vmdisks
    memory_used: 819M
    net: vmbr0,tag=40
    cloudinit: vmdisks
    ipconfig0: ip=10.0.40.121/24,gw=10.0.40.1
  200:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 2
      features: nesting=1
      hostname: board
      memory: 4096
      net0: name=eth0,bridge=vmbr0,tag=40,hwaddr=BC:24:11:00:00:C8,gw=10.0.40.1,ip=10.0.40.200/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-lvm:vm-200-disk-0,size=20G
      swap: 512
      unprivileged: 1
    memory_used: 1200M
  201:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 2
      features: nesting=1
      hostname: bots
      memory: 2048
      net0: name=eth0,bridge=vmbr0,tag=40,hwaddr=BC:24:11:00:00:C9,gw=10.0.40.1,ip=10.0.40.201/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-lvm:vm-201-disk-0,size=8G
      swap: 512
      unprivileged: 1
    memory_used: 600M
  202:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 2
      features: nesting=1
      hostname: dns
      memory: 1024
      net0: name=eth0,bridge=vmbr0,tag=40,hwaddr=BC:24:11:00:00:CA,gw=10.0.40.1,ip=10.0.40.202/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-lvm:vm-202-disk-0,size=8G
      swap: 512
      unprivileged: 1
    memory_used: 300M
  203:
    node: pve2
    type: ct
    config: |
      arch: amd64
      cores: 2
      features: nesting=1
      hostname: proxy
      memory: 2048
      net0: name=eth0,bridge=vmbr0,tag=40,hwaddr=BC:24:11:00:00:CB,gw=10.0.40.1,ip=10.0.40.203/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-lvm:vm-203-disk-0,size=20G
      swap: 512
      unprivileged: 1
    memory_used: 600M
  204:
    node: pve2
    type: ct
    config: |
      arch: amd64
      cores: 2
      features: nesting=1
      hostname: sso
      memory: 4096
      net0: name=eth0,bridge=vmbr0,tag=40,hwaddr=BC:24:11:00:00:CC,gw=10.0.40.1,ip=10.0.40.204/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-lvm:vm-204-disk-0,size=30G
      swap: 512
      unprivileged: 1
    memory_used: 1200M
  205:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 2
      features: nesting=1
      hostname: media
      memory: 8192
      net0: name=eth0,bridge=vmbr0,tag=40,hwaddr=BC:24:11:00:00:CD,gw=10.0.40.1,ip=10.0.40.205/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-lvm:vm-205-disk-0,size=50G
      swap: 512
      unprivileged: 1
      mp0: /mnt/nfs/media,mp=/mnt/media
    memory_used: 2400M
  206:
    node: pve1
    type: ct
    config: |
      arch: amd64
      cores: 2
      features: nesting=1
      hostname: home
      memory: 4096
      net0: name=eth0,bridge=vmbr0,tag=40,hwaddr=BC:24:11:00:00:CE,gw=10.0.40.1,ip=10.0.40.206/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-lvm:vm-206-disk-0,size=32G
      swap: 512
      unprivileged: 1
    memory_used: 1200M
  100:
    node: pve3
    type: ct
    config: |
      arch: amd64
      cores: 2
      features: nesting=1
      hostname: pbs
      memory: 4096
      net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:64,gw=10.0.0.1,ip=10.0.0.50/24,type=veth
      onboot: 1
      ostype: debian
      rootfs: local-lvm:vm-100-disk-0,size=20G
      swap: 512
      unprivileged: 1
      mp0: /mnt/hdd,mp=/backup
      mp1: /mnt/ssd,mp=/backup-ssd
    memory_used: 1200M
  1000:
    node: pve1
    name: tpl
    memory: 2048
    cores: 2
    scsi0: vmdisks:4G
    onboot: 0
    agent: 1
    template: true
    cloudinit: vmdisks
backup_jobs: {daily: {schedule: '02:00', storage: pbs-daily, all: true, exclude: [100]}}
routine: {backup: 2m, daily_update: 40s, pvestatd: 10s}
