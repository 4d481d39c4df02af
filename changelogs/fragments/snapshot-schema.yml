---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    cluster_info - the cluster snapshot has schema 8, with the reservations of ZFS volumes, reserved huge pages, and
    the ISOs that a shared directory lacks on some nodes. Older snapshots still open.
