---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    audit, failover_check - judge the nodes' own Ceph as an upgrade does, also for the guests of other nodes. Ceph that
    is not healthy or cannot be read is unknown. ``preflight`` returns ``others_hang`` and ``others_unknown``.
  - audit, failover_check, replication_audit - an HA-managed guest cannot start on a node whose ``pve-ha-lrm`` does not run.
  - >-
    replication_job, replication_policy, apply - a disabled job is only enabled with a repair if its run would delete the
    replica of a removed or replaced disk. A migration, which runs a disabled job too, is refused for a replaced disk.
    ``recover_node`` and ``remote_migrate`` create no job that would delete a volume.
  - export - advises a migration network only if the nodes have a spare one, and names it.
  - export, drift, replication_policy - do not say that HA may start a guest without a copy if each node has one.
  - import_wave - tables may have sizes such as ``4E+00`` in any unit.
  - >-
    With ``validate_certs=false``, the task of a node stays on that node if ``api_host`` leads to another cluster from the
    controller.
