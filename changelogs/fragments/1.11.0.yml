---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
release_summary: |
  This release fixes these faults, which could stop guests or delete a replica:

  - A drain shut down an excluded guest if its HA partner could not leave.
  - The command that ``status`` prints dropped ``maintenance=true``, limits, ``max_nodes`` and the choice of guests.
  - Plans counted on a ``bwlimit`` above the cluster's limit that the token may not exceed, and so hid long downtime.
  - ``docs/examples/site`` deleted a guest's only replica if ``site_replicas`` only named ``site_node``. Update your copy.
minor_changes:
  - docs - the guide and the page of the role ``rolling_upgrade`` begin with a runbook that has hooks and a canary.
  - drain, rolling_upgrade - plans name the VMs that HA's balancer can reboot.
  - replication_job, replication_info, migrate, preflight - a task about one guest lists only that guest's ZFS snapshots.
  - replication_job, replication_policy - warn if ``replicas`` only names the guest's own node, and so removes its last replica.
  - status_info - each entry of ``work`` has ``out_of_service``. ``docs/examples/site`` uses it, and no longer fails after a restore.
bugfixes:
  - A node that has all its guests back no longer counts as drained.
  - drain - a resumed drain warns that HA's balancer may fill the node. A refusal names a guest's own obstacle before an HA rule.
  - node_maintenance - ``max_down`` only keeps containers and their HA partners away.
  - replication_job, replication_policy - print each warning once.
  - rolling_upgrade role - warns if ``serial`` and one host leave out the other nodes. In check mode, ``summary`` agrees with ``upgraded``.
  - Errors name the ``rate`` of a slow job, ``migration_network_accept``, ``--limit`` for a later play, and a token that replaces root's login.
