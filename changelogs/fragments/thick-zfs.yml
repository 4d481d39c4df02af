---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    replication_job, replication_policy, migrate, move_disk - count a thick ZFS replica with its reservation plus its
    data, and read the reservation of a volume over SSH where space may get short. A first copy could fill its pool
    without a warning.
minor_changes:
  - >-
    zfs_storage - name the volumes that stay thick when ``sparse`` is turned on (``volumes-stay-thick``).
