---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - drain, migrate, rolling_upgrade - the first live move to another version of QEMU goes alone.
  - drain, node_maintenance - ``casualties`` lists the guests that are down or were restarted, with the command that starts them.
  - node_maintenance - follows the moves that the HA manager makes, and returns them in ``moves``.
  - lab - the fault ``crash`` lets a VM die at the switch of its live migration.
bugfixes:
  - drain, migrate, follow, rolling_upgrade - a live move fails if the VM has died, also if HA has started it again. The first
    death closes the target, and the second one ends all live moves unless you accept ``live-moves-kill``.
  - node_maintenance, evacuate_node, rolling_upgrade - a move of HA that fails three times with the same cause fails the task with
    that cause, and the guest runs again.
  - drain - a container under HA is tried on a second target.
  - migrate, move_disk, drain, drain_storage - moves in progress count for ``max_down``, placement rules, memory and space, whoever
    has started them. Where waiting helps, the task waits. Limits now hold in plays with several forks.
