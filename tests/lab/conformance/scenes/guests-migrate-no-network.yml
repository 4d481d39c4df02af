---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A migration network that the target does not have.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  datacenter: {migration: "secure,network=172.31.0.0/24"}
  guests:
    102: {node: pve1, running: false, config: {memory: 64}}
replay:
  - migrate-no-ip-in-network
