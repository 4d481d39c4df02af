---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
major_changes:
  - >-
    rolling_upgrade - version 1.6.0 could run an HA-managed guest on two nodes if its node lost the cluster. HA now keeps every
    guest. One that stays is frozen for the reboot, and failback and HA's balancer are turned off where they would interfere. If
    the node does not return, ``recover_node`` starts the guest elsewhere.
  - >-
    rolling_upgrade - a VM migrates live or reboots with its node, so that its start does not depend on the controller. Only
    ``max_down`` still causes a restart migration of a VM.
minor_changes:
  - rolling_upgrade - with ``homing``, a guest only leaves if the plan brings it home.
  - >-
    rolling_upgrade - a node that you have put into HA maintenance mode can be upgraded, and stays in that mode.
    ``accept_checks=nodes:NAME`` lets the other nodes be upgraded meanwhile.
  - rolling_upgrade, drain - if memory is short, the controller and the gateway get it first.
  - recover_node - also recovers guests that HA has frozen on the dead node.
  - status - names settings that abandoned work could not give back, with their commands in a safe order.
  - The record in the cluster has format 8. Older ones still open.
bugfixes:
  - recover_node, rolling_upgrade - HA's failback could overwrite the data that a recovery keeps on the dead node.
  - >-
    rolling_upgrade - guests that an interrupted upgrade of 1.6.0 has left ignored go back to HA when their node is online or
    they are recovered, and never during a migration.
  - >-
    rolling_upgrade, drain - a guest stayed off if its node's shutdown had stopped it, or if HA had taken it to another node
    after the run had shut it down.
  - rolling_upgrade - the report names a guest that was to stay, and that HA has recovered to another node.
  - rolling_upgrade - a run whose report says that it has failed no longer exits with 0.
  - >-
    rolling_upgrade - a resumed run keeps the guests on their node that the first plan kept, and no longer says of guests that
    they cannot return when they can.
  - status - names each guest that an interrupted restart migration has left off.
  - The record of work is no longer read from a node without quorum, which may show an old one.
  - The ``nofailback`` of an HA group of Proxmox VE 8.4 is heeded.
