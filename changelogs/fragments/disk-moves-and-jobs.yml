---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
breaking_changes:
  - Disk moves refuse to take a replicated guest's disk with ``replicate=0`` off shared storage. Remove ``replicate=0``, or accept ``replica-skipped``.
  - move_disk - refuses to make two disks of a volume that is attached twice. Attach it once, or accept ``disk-aliased``.
  - move_disk, drain_storage - without VM.Replicate, refuse a shutdown during which a scheduled run could break the guest's job. Grant it, or accept ``disk-replica-lost``.
bugfixes:
  - Disk moves no longer break a replication job by deleting a volume that a run has yet to send. They pause the job meanwhile.
  - Disk moves refuse a disk that would get the name of an old replica, from which HA would start the guest.
  - Migrations to the target of a job without volumes are refused instead of aborting. A disk move that leaves such a job warns.
  - Disk moves no longer shut down a protected container whose volumes Proxmox VE 9.3 refuses to move.
