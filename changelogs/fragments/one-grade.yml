---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - failover_drill, migrate, drain, rolling_upgrade - of several replicas, one that lacks a disk is only chosen last.
  - cluster_ready - a replica that lacks a disk is a problem, although its job works.
  - recover_node, import_vm, remote_migrate - of otherwise equal nodes, one with a healthy ZFS pool is preferred.
