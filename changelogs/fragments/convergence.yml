---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    migrate, drain, rolling_upgrade - the progress, the report and ``throttled_s`` show for how long a VM was throttled
    for its live migration.
  - >-
    migrate, drain, rolling_upgrade - the finding ``corosync-flooded`` advises one migration at a time before a lower
    ``bwlimit``.
bugfixes:
  - >-
    migrate, drain, rolling_upgrade - a live migration whose disk copy does not catch up with the VM's writes is
    cancelled. Runs with several guests try it once more with the link to itself, also after ``max_pause``.
  - >-
    move_disk, drain_storage, follow, remote_migrate - the progress reports a disk copy that does not catch up, instead of
    a short time left.
  - >-
    migrate, drain, rolling_upgrade - a VM whose ``migrate_downtime`` is above ``max_pause`` is refused before the start
    (``pause-above-limit``).
