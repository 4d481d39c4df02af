---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    migrate, drain, rolling_upgrade - an ISO is not ejected while the VM has locked the tray. Run ``api_access`` again
    to get ``Sys.Audit`` on VMs, which shows the lock. Without it or a shell, an ISO that may be the VM's system stays in.
  - >-
    migrate, drain, rolling_upgrade - the run and its report name each ejected ISO, and when it is put back. ``drain``
    returns them as ``isos``.
  - >-
    migrate, drain, rolling_upgrade, move_disk - a copy that may not fit is refused if its target is LVM-thin, or if a VM
    restarts for it. Accept ``space-unsure`` or ``disk-space-unsure`` to start it.
  - >-
    move_disk, drain_storage, zfs_storage, apply, migrate, drain, rolling_upgrade, remote_migrate - a source with ZFS
    snapshots of other tools is only deleted if you accept ``zfs-snapshots-lost``. That check needs SSH to the node.
  - >-
    replication_job, replication_policy - the replica of a disabled or failing job is not deleted while it alone has ZFS
    snapshots of other tools. Use ``cleanup=keep``.
