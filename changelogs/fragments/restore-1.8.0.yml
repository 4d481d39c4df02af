---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - drain_node - a return pauses HA's balancer while guests without failback are away. The balancer could reboot a VM that an HA rule keeps
    with a container.
  - drain - the plan says if it turns HA's balancer off. The result and each failure name the HA settings that are still turned off.
  - node_maintenance - ``state=inactive`` turns on what the drain of the node has turned off in HA, so that HA brings the guests home.
  - replication_job - only waits for the first copies of other jobs if their measured data may fill the pool. The size of a thin disk with
    snapshots only causes a warning.
  - replication_job - ``timeout`` covers all waits of the task together.
  - preflight - with ``mode=offline``, only warns that the guest still runs, because the play may shut it down next.
  - migrate, move_disk, preflight, replication_job - a failed SSH login is not repeated for each item of a loop. A small migration no longer
    logs in to read the link speed.
  - migrate, preflight - predict HA's failback for all partners of the guest, and ignore rivals that HA has as stopped.
  - recover_node - on Proxmox VE 8.4, starts the guests without replication jobs before it fails because the token may not disable a job.
  - drain - the advice to start a guest also names the lock that keeps it from starting.
  - status - no longer lists a node as in HA maintenance mode after ``node_maintenance`` or ``ha-manager`` has ended the mode.
