---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Nested pools and their comments.
cluster:
  nodes: [pve1, pve2, pve3]
  pools: {shop: {}}
replay:
  - pool-child-without-parent
  - pool-parent
  - pool-child
  - pool-child-again
  - pool-read-child
  - pool-read-old-path
  - pool-update
  - pool-list
  - pool-delete-parent-with-child
  - pool-delete-child
  - pool-update-deleted
  - pool-read-deleted
