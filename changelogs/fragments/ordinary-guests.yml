---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - Unused disks on LVM-thin no longer block work that fits. With SSH, ``lvs`` measures them. One that cannot be measured
    and may not fit needs ``accept=space-unsure``, except on its way home.
  - drain - ``state=restored`` starts a container that an interrupted migration left off.
  - Busy VMs no longer crawl on corosync's only link.
  - rolling_upgrade - ``homing`` puts back a replica that migrations have displaced.
  - failover_drill - runs the program of an OCI container, and keeps to an enforced ``next-id``.
  - Before qemu-server 9.2.16, local disks beside a shared device path are refused a live migration.
  - With ``Datastore.Allocate``, a migration deletes the VM's cloud-init volume that a failover left on the target.
