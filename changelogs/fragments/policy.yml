---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - Placement rules in ``pve_placement`` keep guests apart, together or on certain nodes. The affinity tags of ProxLB and
    the tags in ``max_down`` count too. The audit reports broken rules, and the moves that repair them.
  - migrate, drain, upgrade_plan and recover_node have the same options for how guests move, and take them together as
    ``policy``. So do their playbooks, and the roles in ``drain_node_policy`` and ``rolling_upgrade_policy``.
  - Moves warn when a guest leaves its backup job or its offsite copies behind, and list that in ``lost``. An upgrade brings
    such guests home. ``offsite_copies`` notes its jobs in the cluster for this, with the new module ``offsite_note``.
  - With ``proof`` or ``proof_by_tag``, a guest that was moved or started again only counts as done when the
    port answers or the command succeeds.
  - migrate - spreads guests over several targets.
  - Playbooks take ``to`` for ``targets``, ``guests=all``, and selectors as dictionaries. ``rolling_upgrade`` takes ``reboot``.
deprecated_features:
  - Variables of playbooks without a prefix in the inventory, such as ``node``. Put the name of the playbook or of its role
    in front, as the warning says. Nothing changes for ``-e``.
bugfixes:
  - Playbooks refuse a variable that should limit their work and would be ignored, such as ``guests`` for ``evacuate_node``.
  - drain - a guest that a failed move has left off is started by the next run, or by the return.
  - Moves, the audit and recoveries count the devices of PCI mappings (``mapping-taken``). A running container with a device
    of its node no longer moves, unless you accept ``container-device``.
  - move_disk - refuses to move a TPM state to iSCSI where the VM would no longer start.
  - Playbooks and roles find the host of a node by its name with any domain, by its address, or by its certificate (new
    module ``node_hosts``). A playbook that matches no host fails.
  - drain - shuts no guest down after a move has failed, and its error names the first cause.
