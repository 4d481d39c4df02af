---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    migration_network, audit - warn if the migration network shares a physical port with each of corosync's links. A
    VLAN on corosync's card counted as separate.
  - >-
    audit, migrate - find the old cloud-init volume on which HA's failback fails without end, also in check mode. It
    counted as a replica.
  - >-
    migrate, drain - treat an ISO as local if its directory is marked as shared, but the target lacks the file. The VM
    did not start there.
