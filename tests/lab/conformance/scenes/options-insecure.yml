---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# datacenter.cfg with migrations that are not encrypted.
cluster:
  nodes: [pve1, pve2, pve3]
  guests: {100: {node: pve1, disk: 1G, tags: [a, b]}}
  datacenter: {migration: {type: insecure}}
replay:
  - options-get-migration-insecure
