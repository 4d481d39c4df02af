---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Devices of the node, and mapped ones.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  mappings: {usb: {stick: {pve1: "1234:5678", pve2: "1234:5678"}}}
  guests:
    113: {node: pve1, running: false, config: {memory: 64, hostpci0: "0000:00:99.0", usb0: "host=1234:5678", serial0: /dev/ttyS0}}
replay:
  - migrate-local-resources-force-ticket
  - migrate-local-resources-force-back
