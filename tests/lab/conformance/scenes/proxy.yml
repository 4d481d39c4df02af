---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A request for another node whose daemons are stopped, and whose link is then cut.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
allow:
  data.boot-info.secureboot: the lab's nodes boot with EFI, the recorded one with a BIOS
replay:
  - control: {path: /lab/node, node: pve3, action: proxy-stop}
  - proxy-target-pveproxy-stopped
  - proxy-target-pveproxy-stopped-post
  - control: {path: /lab/node, node: pve3, action: proxy-start}
  - control: {path: /lab/node, node: pve3, action: daemon-stop}
  - proxy-target-pvedaemon-stopped
  - proxy-target-pvedaemon-stopped-unprotected
  - control: {path: /lab/node, node: pve3, action: daemon-start}
  - control: {path: /lab/node, node: pve3, action: cut}
  - offline-node-proxy-right-after
  - offline-cluster-status
  - offline-node-proxy
