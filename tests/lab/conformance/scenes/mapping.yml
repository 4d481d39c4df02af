---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A mapping that exists already.
cluster:
  nodes: [pve1, pve2, pve3]
  mappings: {usb: {stick: {pve1: "1234:5678", pve2: "1234:5678"}}}
replay:
  - mapping-usb-create
  - mapping-usb-list
