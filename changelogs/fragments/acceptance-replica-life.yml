---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    The acceptance suite follows a replica through added and moved disks, lost snapshots, a wiped target, a power cut after a
    live move, and a node without disks that HA picks. It compares each verdict with ``zfs list``, and the checksums of the disks.
bugfixes:
  - The acceptance suite reads offsite copies of VMs through a clone, because they have no device.
