---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    drain, upgrade_plan, drain_node, rolling_upgrade - the option ``stay`` selects guests that go down with their node
    instead of migrating. Plans suggest it where a few VMs take most of their time.
  - >-
    drain, rolling_upgrade - plans and reports count the shutdown and the boot of a guest as downtime, by its earlier
    times. Plans have ``downtime`` and ``assumed``, results of migrations ``boot_s``, and reports ``downtime_s``.
  - >-
    drain, rolling_upgrade - plans show the peak of memory and how full each node ends, and keep busy VMs off saturated
    CPUs. The warning ``cpu-busy`` is new.
bugfixes:
  - >-
    migrate, drain, rolling_upgrade, audit - what a node needs for itself, such as for Ceph, counts against its memory. A
    move that would fill it beyond 100 % is refused unless you accept ``memory``. The ZFS cache and memory that guests do
    not use no longer cause a refusal or a shutdown. The memory in ``proof.rooms`` of a plan is that in use.
  - >-
    drain, rolling_upgrade - when memory is short, ``max_down`` decides which guests stay up, then HA, and then the least
    downtime. The largest guests got the room before.
  - >-
    drain, rolling_upgrade - guests return to a node that was fuller than ``memory_headroom`` allows.
