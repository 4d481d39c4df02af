---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# Three small nodes with Ceph on a routed Thunderbolt ring, which also carries migrations (IPv6). Two domain
# controllers serve DNS. A Docker swarm has one VM on each node's LVM-thin, with CephFS through virtiofs and a hook
# script. HA: shutdown policy migrate.
name: mesh
start: '2026-11-23 10:07:00'
node_defaults:
  release: 9.1
  upgrade: 9.2
  boot: 60s
  uptime: 35d
  cpu: {preset: core-i5-8500, cores: 12, cpus: 16}
  memory: 64G
  memory_used: 8G
  address: 10.0.0.1<n>
  network:
    nic0: {speed: 2.5Gbit}
    vmbr0: {ports: nic0, address: 10.0.0.1<n>/24, gateway: 10.0.0.1, speed: 2.5Gbit}
    en05: {speed: 26Gbit, mtu: 65520}
    en06: {speed: 26Gbit, mtu: 65520}
    lo: {address: [10.9.0.1<n>/32, 'fd00:9::1<n>/128'], listed: false, speed: 26Gbit}
nodes: [pve1, pve2, pve3]
datacenter:
  migration: {type: insecure, network: 'fd00:9::10/124'}
  ha: {shutdown_policy: migrate}
  crs: {ha-rebalance-on-start: 1}
ceph:
  metadata_servers: [pve1, pve2, pve3]
  pools:
    vms: {size: 3, min_size: 2}
  recovery: 40s
storages:
  local: {type: dir, path: /var/lib/vz, content: [iso, vztmpl, backup], size: 90G}
  local-lvm: {type: lvmthin, vgname: pve, thinpool: data, content: [images, rootdir], size: 790G}
  ceph: {type: rbd, pool: vms, content: [images, rootdir], size: 1.8T}
  isos: {type: cephfs, content: [iso, vztmpl, snippets], size: 1.8T}
  swarmfs: {type: cephfs, content: [backup], size: 1.8T}
  pbs: {type: pbs, server: 10.0.0.9, datastore: main, size: 10T}
mappings:
  dir:
    swarm: {pve1: /mnt/pve/swarmfs, pve2: /mnt/pve/swarmfs, pve3: /mnt/pve/swarmfs}
guests:
  103:
    node: pve2
    name: dc2
    ostype: win11
    memory: 4G
    memory_used: 3.8G
    cores: 4
    cpu: x86-64-v2-AES
    machine: q35
    bios: ovmf
    efidisk: ceph
    tpm: ceph
    scsi0: ceph:128G
    agent: 1
    onboot: 1
    ha: true
    boot_time: 70s
    shutdown: 30s
    addresses: [10.0.0.36/24]
  104:
    node: pve1
    name: dc1
    ostype: win11
    memory: 4G
    memory_used: 3.8G
    cores: 4
    cpu: x86-64-v2-AES
    machine: q35
    bios: ovmf
    efidisk: ceph
    tpm: ceph
    scsi0: ceph:128G
    agent: 1
    onboot: 1
    ha: true
    boot_time: 70s
    shutdown: 30s
    addresses: [10.0.0.35/24]
  106:
    node: pve3
    name: home
    memory: 4G
    cores: 4
    machine: q35
    bios: ovmf
    efidisk: ceph
    tpm: ceph
    scsi0: ceph:32G
    agent: 1
    onboot: 1
    ha: true
    boot_time: 40s
  111:
    node: pve1
    name: swarm1
    memory: 8G
    cores: 8
    cpu: host
    machine: q35
    bios: ovmf
    efidisk: local-lvm
    tpm: local-lvm
    scsi0: local-lvm:64G,discard=on
    virtiofs0: dirid=swarm
    hookscript: isos:snippets/guard.sh
    agent: 1
    onboot: 1
    boot_time: 40s
  112:
    node: pve2
    name: swarm2
    memory: 8G
    cores: 8
    cpu: host
    machine: q35
    bios: ovmf
    efidisk: local-lvm
    tpm: local-lvm
    scsi0: local-lvm:64G,discard=on
    virtiofs0: dirid=swarm
    hookscript: isos:snippets/guard.sh
    agent: 1
    onboot: 1
    boot_time: 40s
  113:
    node: pve3
    name: swarm3
    memory: 8G
    cores: 8
    cpu: host
    machine: q35
    bios: ovmf
    efidisk: local-lvm
    tpm: local-lvm
    scsi0: local-lvm:64G,discard=on
    virtiofs0: dirid=swarm
    hookscript: isos:snippets/guard.sh
    agent: 1
    onboot: 1
    boot_time: 40s
  120:
    node: pve1
    type: ct
    name: relay
    memory: 512
    disk: ceph:8G
    onboot: 1
    ha: true
    boot_time: 10s
ha:
  rules:
    anywhere:
      type: node-affinity
      resources: ['vm:103', 'vm:104', 'vm:106', 'ct:120']
      nodes: [pve1, pve2, pve3]
backup_jobs:
  often: {schedule: '*/2:00', storage: pbs, vmid: [103, 104, 106, 111, 112, 113], mode: snapshot}
routine: {backup: 75s, daily_update: 40s, pvestatd: 10s}
