---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    replication_job, replication_policy, replication_info, audit - name the disks that a job skips, refuse a new job
    that would copy only firmware, and give a copy without the boot disk the state ``never``. A UEFI VM with
    ``replicate=0``, as Packer makes it, was reported as replicated.
minor_changes:
  - >-
    replication_job, replication_info, failover_info - each copy has ``skipped``, the local disks that its job does
    not copy, with the cause.
