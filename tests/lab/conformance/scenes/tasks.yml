---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The tasks of one guest, and those of all nodes.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  tasks:
    - {node: pve1, type: qmigrate, id: 110, user: "root@pam!test", ago: 100}
    - {node: pve1, type: qmigrate, id: 110, ago: 95}
    - {node: pve1, type: qmigrate, id: 110, user: "root@pam!test", ago: 90}
    - {node: pve1, type: qmstart, id: 110, ago: 80}
    - {node: pve1, type: qmstop, id: 110, user: "root@pam!test", ago: 70}
    - {node: pve1, type: qmstart, id: 111, user: "root@pam!test", ago: 65}
    - {node: pve2, type: qmigrate, id: 110, user: "root@pam!test", ago: 60}
    - {node: pve3, type: clusterjoin, id: "", ago: 9000}
    - {node: pve3, type: stopall, id: "", ago: 8000}
    - {node: pve3, type: startall, id: "", ago: 7000}
    - {node: pve3, type: qmcreate, id: 110, user: "root@pam!test", ago: 6000, status: unable to create VM 110}
    - {node: pve3, type: qmdestroy, id: 114, user: "root@pam!test", ago: 5000}
replay:
  - tasks-node-vmid
  - tasks-cluster
