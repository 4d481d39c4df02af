---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Guests that cannot be replicated, and one whose replica went another way.
cluster:
  nodes: {pve1: {address: 10.99.0.11}, pve2: {address: 10.99.0.12}, pve3: {address: 10.99.0.13}}
  storages:
    dira: {type: dir, path: /srv/dira, content: "images,rootdir"}
    zp: {type: zfspool, pool: tank, content: "images,rootdir", sparse: true, size: 10G}
  guests:
    100: {node: pve1, running: false, disk: "dira:1G"}
    114: {node: pve1, running: false, disks: {scsi0: {storage: zp, size: 1G, used: 8K}}, replicate: [pve2]}
replay:
  - replication-create-not-replicatable
  - {name: migrate-offline-replicated-non-target, ignore-lines: {"pvesr set-state": Perl prints a hash in any order,
                                                                 "(full send of|send from)": the stream carries the snapshot of the last run too}}
  - {name: replication-list-after-migrate-non-target, allow: {"data[[]].schedule": none is set here}}
