---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# What somebody without privileges sees.
cluster:
  nodes: [pve1, pve2, pve3]
  guests: {100: {node: pve1, disk: 1G}}
replay:
  - nodes-noperm
  - cluster-resources-noperm
  - options-get-noperm
  - options-put-noperm
