---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - migrate - the result lists in ``partners`` the guests that HA takes along. Check mode and ``preflight`` show their downtime.
  - replication_job, replication_policy, apply - warn of the risks that new or removed jobs create (``ha-no-replica``, ``replica-unused``
    and ``replica-no-rate``).
  - migrate, move_disk, drain - warn before the first write if the work may take longer than ``timeout``. An estimate names the ``bwlimit``
    that sets its rate.
bugfixes:
  - migrate, drain, rolling_upgrade - wait for each guest that HA takes along, and fail if it is not in the state that it had. A task
    succeeded while such a container was off.
  - migrate, drain, rolling_upgrade - the first group of HA partners with a container migrates alone. If no container could start again, all
    of them were shut down.
  - migrate, drain, rolling_upgrade - HA partners count against ``parallel`` and ``max_down`` even if the task does not name them. A group
    is not tried again while one of its members migrates.
  - migrate, move_disk, apply, zfs_storage - shut no other guest down while one is off that the same playbook run could not start again.
  - move_disk, audit - no longer call the only volume of a guest a leftover, or advise deleting a volume of a guest that lacks a disk.
    ``move_disk`` refuses a source storage that is not available.
  - drain - ends within minutes if its node fails, and names the guests there.
  - Estimates let the ``bwlimit`` of storages replace that of the datacenter, as Proxmox VE does.
  - A timeout names the option that lengthens it.
  - migrate - advises removing the stale lock of a local migration without first asking about another cluster.
  - Sizes below 1 MiB are no longer printed as ``0 MiB``.
