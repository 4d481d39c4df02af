---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The cluster on which releases from 1.0.0 on have exported, applied a file, and set up offsite copies.
name: drifted
seed: 6
node_defaults: {release: 9.2, memory: 32G}
nodes: [pve1, pve2]
others:
  backup1: {pools: {vault: 1T}}
storages:
  tank: {type: zfspool, pool: tank/vm, content: "images,rootdir", sparse: true, size: 2T}
  old: {type: zfspool, pool: tank/vm, content: "images,rootdir", sparse: true, size: 2T}
guests:
  100: {node: pve1, name: web, memory: 2G, disk: "old:2G", shutdown: 30s, replicate: {pve2: {schedule: "*/15", last_sync: 4m}}}
  200: {node: pve1, type: ct, name: dns, memory: 512M, disk: "old:1G", shutdown: 30s}
