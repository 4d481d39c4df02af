---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - drain_node - the reports of a drain and of its return include what HA has migrated for maintenance mode, also if
    that has failed.
  - drain - the report of a return no longer says that all guests are back if no drain is recorded.
  - drift, apply, export - a cluster file with more than 400,000 values or 50 levels, counting its aliases, is refused
    at once. It could exhaust the memory of the controller, or crash the task.
  - drain, rolling_upgrade - a plan names the real cause that keeps a guest on its node, such as passthrough or short
    memory, and no longer suggests ``mode=restart``, or an ``accept`` that would not let the guest migrate.
  - drift - on a cluster without ZFS, no guest is listed as lacking a replication rule.
  - drain_node - the drain of a node that has died in maintenance mode can be abandoned. The node stays in that mode.
minor_changes:
  - drain, rolling_upgrade - a reason that does not fit beside its guest is printed below it, without the guest's name.
  - rolling_upgrade - the summary begins with what needs action, and lists each shutdown once, with its reason.
