---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
major_changes:
  - drain, rolling_upgrade - ``pinned=auto`` gives each guest the way with the least downtime. It takes out a disc that the target
    lacks, uses the target's ID of the same pool, or moves a VM with a restart. In an upgrade, a guest that stays is only off while its
    node restarts. A return undoes these steps.
minor_changes:
  - migrate - ``eject`` takes out a disc that the target lacks, and ``mode=restart`` also moves VMs.
  - api_access - the feature ``eject`` is new, and is a part of ``everyday``.
  - drain, rolling_upgrade - the plan gives the expected outage of each guest and their sum, and the report gives the real ones.
  - plans have format 5. A record in the cluster has format 5 while it owes a disc or a storage ID, or is of an upgrade with
    ``pinned=auto``. Older releases refuse such work, and still finish all other.
bugfixes:
  - drain, rolling_upgrade - a return or ``homing`` gives disks the storages that they had before ``target_storage``.
  - drain, rolling_upgrade - guests that cannot move are shut down and started in the order of ``startup``.
  - drain, rolling_upgrade - a guest that is off and cannot move no longer blocks its node.
  - target_storage - only the entries that a guest needs are checked and sent. A map for other guests kept every guest on its node,
    and ``pinned=stop`` then shut them all down.
