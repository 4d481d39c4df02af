---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
release_summary: |
  This release fixes these faults, which could hang a run, or cost a guest its failover:

  - A drain or an upgrade waited for ever while HA repeated a migration that fails. It now fails after an hour without progress.
  - Options such as ``max_nodes`` hid recorded work from 1.10.0, which then sent guests to that node.
  - ``docs/examples/site`` deleted the old replica before a migration that was then refused. Update your copy.
minor_changes:
  - rolling_upgrade, drain_node - warn of a hook with ``meta`` such as ``end_host``, which ends the work halfway without an error.
  - rolling_upgrade - the runbook undoes ``before_drain`` in ``after_drain``. ``docs/examples/alertmanager`` has hooks that silence alerts.
  - status - offers ``state=restored`` and your own playbook, and lists blocking work first. ``state=restored`` says what it did.
bugfixes:
  - A node stays drained if its guests were only shut down, or were started on another node.
  - rolling_upgrade role - the report counts the migrations of an interrupted run, or says that some are missing.
  - Errors name a node that has not joined the cluster, and the ``rate`` of a job behind which a drain gives up.
  - failover_check, preflight, reports - reword output that was misleading.
