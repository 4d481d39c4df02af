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
  - recover_node, remote_migrate, import_vm, import_wave, offsite_restore - a guest that has failed by the end of the run is
    reported, and no longer counted as booted or running.
  - status - the command for an unfinished ``apply`` gives no consent. Guests that work has let go because they may be others stay
    listed (``guest-unsure``).
  - drain, rolling_upgrade, recover_node, apply - a container with a new MAC address is still the same container.
  - Ctrl-C names the guests that stay shut down.
  - drain, rolling_upgrade, migrate - the check just before a move ranks its targets as the plan does, so it no longer leaves a replica
    for the sake of a preferred rule.
