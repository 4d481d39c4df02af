---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A mapping that one node lacks.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  mappings: {usb: {stick: {pve1: "1234:5678", pve2: "1234:5678"}}}
  guests:
    113: {node: pve1, running: false, config: {memory: 64, usb0: mapping=stick}}
replay:
  - migrate-pre-mapped
  - migrate-mapped-missing-on-target
