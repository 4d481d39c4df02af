---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - rolling_upgrade - restarts a node for microcode, ``/run/reboot-required`` and what needrestart finds, and moves VMs that
    would keep an older QEMU. The plan gives the reason, and the result names what is not in effect. ``restart_only`` restarts
    nodes and installs nothing.
  - preflight - the audit has the new warnings ``old-qemu`` and ``restart-pending``.
  - rolling_upgrade, evacuate_node - ``before_drain`` and ``after_drain`` run your tasks with the list of guests. A task that
    loses its host no longer ends the playbook without its report and message.
  - rolling_upgrade, drain, migrate - proofs are read before the work. What fails then is reported and stops nothing. An upgrade
    checks them after each round.
  - rolling_upgrade - ``homing`` can be given to a later run, and for 7 days after the upgrade. The result shows the load of the nodes.
bugfixes:
  - rolling_upgrade - a storage or service that was down before, a locked or hibernated guest, and a Ceph that does not answer
    (with ``accept_checks=ceph``) no longer stop the upgrade after the installation.
  - rolling_upgrade - replication jobs that failed during a restart run again at once, if the token may ask for that.
