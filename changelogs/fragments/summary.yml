---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
release_summary: |
  Update from 1.3.0, which could harm data in these ways:

  - A live move to LVM-thin could fill the pool, which halts the other VMs on it.
  - ``move_disk`` with ``delete``, and a migration, could destroy a disk that another guest uses.
  - The repair of a replica could make Proxmox VE delete the only copy of another disk.
  - ``recover_node`` could start a guest from an old volume that only had the right name.
  - The audit could advise deleting the disk of a guest that was created while it ran.
  - An upgrade could restart a node or a guest that serves the storage of running guests.

  With ``pinned=auto``, drains and upgrades now move each guest in the way with the least downtime. The role ``zfs_storage``
  finishes its job, and the manual is a third shorter.
