---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# An ordinary small cluster: three nodes as the installer leaves them, a NAS, and a ZFS pool that was added later
# on two nodes, under a different storage ID on each. A second network card is cabled, but migrations do not use it yet.
name: firma
seed: 8

node_defaults:
  release: 9.1
  upgrade: 9.2
  cpu: xeon-gold-6148
  memory: 96G
  address: 192.168.10.1<n>
  network:
    eno1: {speed: 1Gbit}
    ens1f0: {address: 10.10.10.1<n>/24, speed: 10Gbit}
    vmbr0: {address: 192.168.10.1<n>/24, gateway: 192.168.10.1, ports: eno1, speed: 1Gbit, vlan_aware: true}

nodes:
  pve1: {usb: ["0529:0001"]}
  pve2: {}
  pve3: {cpu: xeon-gold-6338}

storages:
  local: {type: dir, path: /var/lib/vz, content: "iso,vztmpl,backup,import", size: 94G}
  local-lvm: {type: lvmthin, vgname: pve, thinpool: data, content: "images,rootdir", size: 800G}
  nas: {type: nfs, server: 192.168.10.5, export: /volume1/pve, content: "images,rootdir,iso,backup", size: 8T, used: 3T, speed: 110MB/s}
  tank: {type: zfspool, pool: tank, content: "images,rootdir", nodes: [pve1], size: 1800G}
  zfs2: {type: zfspool, pool: tank, content: "images,rootdir", nodes: [pve2], size: 1800G}

guest_defaults: {onboot: 1}
guests:
  100:
    {node: pve1, name: dc01, ostype: win11, machine: pc-q35-10.1, bios: ovmf, memory: 6G, agent: 1, efidisk: local-lvm,
     tpm: local-lvm, disk: "local-lvm:80G", iso: "local:iso/virtio-win.iso", tags: [windows]}
  101:
    {node: pve2, name: dc02, ostype: win11, machine: pc-q35-10.1, bios: ovmf, memory: 6G, agent: 1, efidisk: local-lvm,
     tpm: local-lvm, disk: "local-lvm:80G", tags: [windows]}
  102:
    {node: pve1, name: erp, ostype: win11, machine: pc-q35-10.1, bios: ovmf, memory: 16G, agent: 1, efidisk: tank, tpm: tank,
     disks: {scsi0: "tank:100G", scsi1: "tank:200G"}, tags: [windows]}
  103: {node: pve1, name: licence, ostype: win10, memory: 4G, disk: "local-lvm:60G", usb0: "host=0529:0001", tags: [windows]}
  104: {node: pve1, name: gitlab, memory: 8G, agent: 1, disk: "local-lvm:60G", snapshots: {before-update: {age: 40d}}}
  105: {node: pve2, name: mail, memory: 8G, agent: 1, disk: "zfs2:120G"}
  106: {node: pve2, name: testbox, memory: 2G, disk: "local-lvm:32G", iso: "local:iso/debian-13.1.0-amd64-netinst.iso", agent: 1, onboot: 0}
  107: {node: pve3, name: monitoring, memory: 4G, cpu: host, agent: 1, disk: "local-lvm:50G"}
  108: {node: pve2, name: wiki, memory: 2G, agent: 1, disk: "zfs2:20G", snapshots: {pre-php8: {age: 200d}}}
  110: {node: pve1, name: web1, memory: 2G, agent: 1, disk: "nas:20G", ha: true, tags: [web]}
  111: {node: pve2, name: web2, memory: 2G, agent: 1, disk: "nas:20G", ha: true, tags: [web]}
  112: {node: pve3, name: vpn, memory: 1G, disk: "nas:8G", ha: true}
  120: {node: pve1, name: ci-1, clone_of: 9000}
  121: {node: pve1, name: ci-2, clone_of: 9000, running: false, onboot: 0}
  130: {node: pve3, name: old-crm, memory: 4G, disk: "local-lvm:40G", running: false, onboot: 0}
  200: {node: pve1, type: ct, name: dns1, memory: 512M, disk: "local-lvm:4G", tags: [dns]}
  201: {node: pve3, type: ct, name: dns2, memory: 512M, disk: "local-lvm:4G", tags: [dns]}
  202: {node: pve1, type: ct, name: files, memory: 2G, disk: "tank:8G", mp0: "/tank/share,mp=/srv/share"}
  203: {node: pve2, type: ct, name: media, memory: 2G, disk: "local-lvm:16G", mp0: "/mnt/pve/nas/media,mp=/media"}
  204: {node: pve3, type: ct, name: proxy, memory: 1G, disk: "nas:4G", ha: true}
  9000: {node: pve1, name: debian13-template, memory: 2G, disk: "local-lvm:16G", cloudinit: local-lvm, template: true, onboot: 0}

backup_jobs:
  nightly: {schedule: "21:00", storage: nas, all: true, mode: snapshot}
