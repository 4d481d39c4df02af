---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The node that 200 leaves has to drop its page cache.
name: office
nodes: [pve1, pve2, pve3]
guests:
  200: {node: pve1, type: ct, name: dns, memory: 512M, disk: "local-zfs:1G", shutdown: 30s, replicate: [pve2]}
