---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The three roles take an ordinary cluster to one storage ID, a migration network and working replicas. Its guests have snapshots.
scenario:
  name: ordinary_cluster
  test_sequence: [destroy, create, check, converge, idempotence, verify, destroy]
