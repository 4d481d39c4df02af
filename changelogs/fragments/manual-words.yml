---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    The manual, playbooks and roles use the words of Proxmox VE, such as migrate, reboot, ISO and HA-managed. Some task names have
    changed, which matters for ``--start-at-task``.
  - The manual lists each consent with its risk, and shows how a hook runs a task on the node.
