---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
release_summary: |
  This release fixes these faults of 1.9.0, which could stop guests:

  - HA's balancer could reboot a VM that a rule keeps with a container, during a drain with maintenance mode or its return.
    Both now pause the balancer.
  - The role ``rolling_upgrade`` could reboot nodes that the play had left out: by a condition, by a loop, or with ``serial`` and one
    node in ``hosts``. So could the printed command for homing, which now asks first.
  - A task could succeed while a container was off that HA had taken along. If no container could start, a drain shut all of them down.
  - After a guest had failed to start, ``move_disk``, ``apply`` and later ``migrate`` tasks went on to shut down others.
  - ``migrate`` sent guests to a drained node in silence. It now warns (``node-drained``), and prefers any other target.
  - ``move_disk`` and the audit could advise deleting the only volume of a guest.
minor_changes:
  - migrate - the result lists in ``partners`` the guests that HA takes along. They count against ``parallel`` and ``max_down``.
  - migrate, move_disk, drain - warn before the first write if the work may outlast ``timeout``, and name the ``bwlimit`` that sets its rate.
  - move_disk - warn if a disk moves onto ZFS and the guest's replicas lack it. With ``delete``, print the command that deletes an earlier source.
  - node_maintenance - ``state=inactive`` turns on what the node's drain has turned off in HA. After a drain with ``max_down`` or
    ``proof``, the guests wait for ``state=returned``. End a drain that 1.9.0 began in that way too.
  - replication_job, replication_policy, apply - warn of the risks to HA that new or removed jobs create.
  - roles - warn of a variable that has no effect, such as ``rolling_upgrade_proof``.
  - zfs_storage, migration_network - work beside a node that is off, unless the change concerns that node.
  - docs - ``docs/examples/site`` is a team's repository that can run every night.
deprecated_features:
  - rolling_upgrade - a play for one node, or a condition ``inventory_hostname == …`` for the first node, will no longer upgrade
    the whole cluster in version 2.0.0. Use ``run_once`` or ``rolling_upgrade_nodes``.
bugfixes:
  - drain - fails within minutes if its node fails. Its result, its failures and ``status`` name the HA settings that are still changed.
  - drain - a VM that HA has relocated is reported as restarted, with its downtime.
  - drain_storage, migrate, move_disk - estimates use the limits of the task, the storages and the datacenter as Proxmox VE does.
  - migrate, preflight - predict HA's failback for all partners of a guest. A small migration no longer logs in to read the link speed.
  - preflight - with ``mode=offline``, only warn that the guest still runs.
  - replication_job - only wait for other first copies if their measured data may fill the pool. ``timeout`` covers all waits, and its
    error names the job's ``rate``.
  - recover_node, cluster_options, migration_network - fix failures on Proxmox VE 8.4.
  - rolling_upgrade, drain_node - a hook runs on the node that it is for. ``after_drain`` and the report also work with ``max_fail_percentage``.
  - rolling_upgrade - the plan names the partner for which a VM stays. An SSH error for a node without a host names ``rolling_upgrade_hosts``.
  - roles - a refusal has ``failure.plan`` and ``failure.diff`` again. ``--start-at-task`` in the middle of a role fails instead of skipping it.
