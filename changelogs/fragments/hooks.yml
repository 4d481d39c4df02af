---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - rolling_upgrade, evacuate_node - ``before_drain`` and ``after_drain`` also run around moves home and moves for a new
    QEMU, for one node at a time.
  - The callback ``pve.mobility.unreachable`` makes a lost connection in your own tasks an ordinary failure when you call
    the roles from your own play.
bugfixes:
  - rolling_upgrade, evacuate_node - ``after_drain`` runs for every guest that runs again, also after a failure or a kill,
    and from another machine. The result names the guests for which it has not run.
