---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    drain - if an HA rule prefers the node, maintenance mode starts beside the last HA migrations where that is safe.
    Their guests are then listed in ``maintenance``, and ``node_maintenance`` reports their migrations.
bugfixes:
  - >-
    rolling_upgrade, drain - a guest returns after a guest that it must stay apart from has left its home. It also returns
    to a node that then has less free memory than ``memory_headroom``, with a warning.
  - rolling_upgrade - guests that are on each other's home return by way of a third node.
