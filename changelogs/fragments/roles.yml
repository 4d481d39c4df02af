---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - roles - a refusal has ``failure.plan`` and ``failure.diff`` again, as in 1.8.0. A ``rescue`` that read them failed.
  - rolling_upgrade - a condition that leaves one node or none upgrades no other node, and warns. It upgraded the whole cluster, including
    the skipped nodes. So did a loop over some nodes with ``inventory_hostname == item``.
  - rolling_upgrade - with ``serial``, a play for one node upgrades only that node. It rebooted all of them.
  - rolling_upgrade - after your own play or ``--limit``, the printed command for homing asks first. It could reboot other nodes.
  - rolling_upgrade, drain_node - if the role runs for several nodes, a hook runs on the node that it is for. It ran on any of them.
    It still has the variables of one host, and a warning says so.
  - rolling_upgrade, drain_node - run ``after_drain`` and write the report in a play that has ``max_fail_percentage`` with
    ``any_errors_fatal`` or ``run_once``.
  - roles - fail with ``--start-at-task`` in the middle of a role, and name the task to start at. The role was skipped, and the play
    succeeded.
  - zfs_storage - skip a node that is off with a warning, unless the change adds it to a storage. A refusal because of such a node
    comes before the first change.
  - roles - print no deprecation warning about ``skipped_reason``.
  - migration_network - only warn of a node that is off if the network is set already.
  - cluster_options, migration_network - succeed on Proxmox VE 8.4 if nothing has to change. A refusal no longer asks for a newer
    API host if the cluster has none.
minor_changes:
  - roles - warn of a variable that has no effect, such as ``rolling_upgrade_proof``, and name the right one.
  - rolling_upgrade - if SSH fails for a node that the inventory lacks, the error names ``rolling_upgrade_hosts``.
  - docs - ``docs/examples/site`` is a team's repository that keeps storages, the migration network, disks, replicas and the nodes
    of guests as code.
  - zfs_storage_info - return the nodes that could not be checked in ``offline``.
deprecated_features:
  - rolling_upgrade - a play for one node, or a condition ``inventory_hostname == …`` for the first node, will no longer upgrade
    the whole cluster in version 2.0.0. Use ``run_once`` or ``rolling_upgrade_nodes``.
