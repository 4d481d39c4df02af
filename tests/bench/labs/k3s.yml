---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# Two full mini PCs by Terraform (bpg): k3s VMs, each with a snippet on the local storage of its own node only.
name: k3s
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
  memory: 16G
  cpu: n100
nodes: [pve1, pve2]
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
    size: 140G
    per_node: {pve2: {size: 340G}}
  nfs:
    type: nfs
    server: 10.0.0.5
    export: /srv/nfs
    content: [images]
    size: 200G
    speed: 110MB/s
volumes:
  - {storage: local, node: pve1, volume: snippets/init-171.yaml, size: 1K}
  - {storage: local, node: pve1, volume: snippets/init-172.yaml, size: 1K}
  - {storage: local, node: pve2, volume: snippets/init-181.yaml, size: 1K}
  - {storage: local, node: pve2, volume: snippets/init-182.yaml, size: 1K}
guests:
  171:
    node: pve1
    name: k8s-node-171
    memory: 7680
    cores: 2
    scsi0: local-lvm:40G
    onboot: 1
    agent: 1
    cpu: qemu64
    cicustom: user=local:snippets/init-171.yaml
    cloudinit: local-lvm
    ipconfig0: ip=10.0.0.171/24,gw=10.0.0.1
  172:
    node: pve1
    name: k8s-node-172
    memory: 7680
    cores: 2
    scsi0: nfs:40G
    onboot: 1
    agent: 1
    cpu: qemu64
    cicustom: user=local:snippets/init-172.yaml
    cloudinit: local-lvm
    ipconfig0: ip=10.0.0.172/24,gw=10.0.0.1
  181:
    node: pve2
    name: k8s-node-181
    memory: 7680
    cores: 2
    scsi0: local-lvm:40G
    onboot: 1
    agent: 1
    cpu: qemu64
    cicustom: user=local:snippets/init-181.yaml
    cloudinit: local-lvm
    ipconfig0: ip=10.0.0.181/24,gw=10.0.0.1
  182:
    node: pve2
    name: k8s-node-182
    memory: 7680
    cores: 2
    scsi0: nfs:40G
    onboot: 1
    agent: 1
    cpu: qemu64
    cicustom: user=local:snippets/init-182.yaml
    cloudinit: local-lvm
    ipconfig0: ip=10.0.0.182/24,gw=10.0.0.1
  9000:
    node: pve1
    name: tpl
    memory: 2048
    cores: 2
    scsi0: local-lvm:4G
    onboot: 0
    agent: 1
    template: true
    cloudinit: local-lvm
  9001:
    node: pve2
    name: tpl
    memory: 2048
    cores: 2
    scsi0: local-lvm:4G
    onboot: 0
    agent: 1
    template: true
    cloudinit: local-lvm
routine: {backup: 2m, daily_update: 40s, pvestatd: 10s}
