---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - audit - reports a storage with disks that is not active on a node, and a job whose removal waits for a node that is offline or gone.
bugfixes:
  - >-
    move_disk - refuses two moves after which each replication run failed, a disk that leaves shared storage for one other than
    ZFS, and the kept source of a disk with ``replicate=0``.
  - migrate, drain, rolling_upgrade - a bridge of the same name counts as missing if the nodes' addresses show that it leads to another network.
  - replication_job - a job that waits for its removal is removed with ``cleanup=keep`` or ``force``, and when its target has left the cluster.
  - lab - the removal of a job fails if its target has left the cluster, as in Proxmox VE.
