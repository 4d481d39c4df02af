---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The minority: both other nodes are gone, so pve3 may read but not write.
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
  ha: {settled: true}
replay:
  - control: {path: /lab/node, node: pve1, action: power-off}
  - control: {path: /lab/node, node: pve2, action: power-off}
  - advance: 10
  - noquorum-minority-status
  - noquorum-minority-resources
  - noquorum-minority-version
  - noquorum-minority-write
