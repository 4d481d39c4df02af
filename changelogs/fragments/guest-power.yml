---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - drain, migrate, rolling_upgrade - HA killed a VM after 60 s of its shutdown, and the run reported success. The VM now gets
    ``stop_timeout``, or the ``down`` of its option ``startup``. A kill at that limit stops the run.
  - drain, migrate, move_disk, rolling_upgrade - a guest that went off after its shutdown had timed out stayed off. It is now watched
    for as long again, and after that the next run starts it.
  - drain - a migration that failed after the shutdown of a VM crashed the run, and left other VMs off.
  - drain, migrate, move_disk, rolling_upgrade - after a failure or a timeout, guests stayed off that could have been started. A guest
    that does not start on its target goes back, and no other follows it there.
  - drain, rolling_upgrade - a guest that serves a storage was shut down together with its clients, and started together with them.
  - drain, migrate, rolling_upgrade - ``max_down`` counted a VM as up before it had booted. A guest agent that answered before the
    shutdown now has to answer again.
  - drain - a guest that did not start kept the others from returning, and for an HA-managed one the cause was not named.
  - drain, rolling_upgrade - an ejected ISO is back in its drive before the VM boots at home.
  - rolling_upgrade - the shutdown of a router or of the controller left the guests of a node off. With ``pinned=auto``, the node now
    shuts its guests down and reboots as one step.
minor_changes:
  - migrate, apply, recover_node, drain_storage - ``stop_timeout`` holds for each shutdown, and is a variable of the playbooks that shut
    guests down. ``restart_timeout`` also works for HA-managed guests.
  - drain, rolling_upgrade - giving an HA-managed VM more than 60 s needs ``VM.PowerMgmt`` (the feature ``stop``). A token without it is
    refused if ``stop_timeout`` or ``down`` asks for that.
  - The journal of a drain has version 3. A record that names the storage server or the guest agent of a stopped guest has format 6,
    which 1.4.0 cannot resume.
