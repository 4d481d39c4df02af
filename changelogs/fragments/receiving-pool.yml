---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    Moves and disk moves warn with ``target-pool-health`` if the ZFS pool that receives the data is not ``ONLINE``, and plans prefer a
    healthy pool. With a token that lacks ``Sys.Audit`` on ``/``, the health is unknown and nothing changes.
  - move_disk, apply - warn with ``space-headroom`` if a disk would leave less than 5 per cent of its target free, as migrate does.
  - cluster_info - snapshots have schema 4, with the ``health`` of ZFS pools in ``storage_status``. ``pve-lab`` copies it.
