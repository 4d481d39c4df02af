---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# datacenter.cfg, written and read.
cluster:
  nodes: [pve1, pve2, pve3]
  guests: {100: {node: pve1, disk: 1G, tags: [a, b]}}
replay:
  - options-get
  - options-put-migration-network-only
  - options-put-migration-bad-cidr
  - options-put-migration-bad-cidr2
  - options-put-migration-bad-type
  - options-put-migration-bad-key
  - options-put-migration-unused-network
  - options-put-migration-ok2
  - options-get-migration
  - options-put-bad-keyboard
  - options-put-unknown
  - options-put-ha
  - options-put-ha-bad
  - options-put-crs
  - options-put-bwlimit
  - options-put-bwlimit-bad
  - options-put-maxworkers
  - options-put-replication
  - options-put-delete
  - options-put-delete-unknown
  - options-get-migration
  - options-put-delete-migration
  - options-put-set-and-delete
  - options-put-noperm
  - options-get-auditor
