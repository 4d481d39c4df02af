---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - drain_node - the reports of a drain and of its return include what HA has migrated for maintenance mode.
  - drift, apply, export - a cluster file with more than 400,000 values or 50 levels, counting its aliases, is refused
    at once. It could exhaust the memory of the controller, or crash the task.
