---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - recover_node - turn off failback and HA's balancer while the data of an HA-managed guest is kept. HA could migrate
    the guest back and overwrite that data, even after the advised commands.
  - evacuate_node, drain_node - check the migrations that HA starts at the end of maintenance mode before ending it. A
    container could be stopped for a node without its storage, and stay off.
  - evacuate_node, drain_node - apply hooks, ``proof``, ``exclude``, ``max_down``, ``max_pause`` and parallel limits to
    the guests that HA brings back, or refuse the return. They were ignored for these guests.
  - drain - with ``pinned=auto``, turn a guest's failback off if HA might choose an unfit target. A VM that can migrate
    live was shut down.
  - drain, rolling_upgrade - also use a node that a VM's HA rule allows but does not prefer. A VM whose only replica was
    there was shut down.
  - rolling_upgrade, drain, migrate - apply a node affinity rule to the partners of its guests, as HA does. HA took a
    partner back, and the upgrade failed halfway.
  - rolling_upgrade - from 8.4 to 9, let a return against the priorities of a ``nofailback`` group wait for the last
    node. The upgrade failed halfway.
  - rolling_upgrade - turn ``ha-auto-rebalance`` off for the whole upgrade. The balancer could take the place to which a
    guest was just migrating, and the upgrade failed halfway.
  - rolling_upgrade - ask for the start of HA-managed guests right after their freeze. A needless pause of 12 s
    lengthened the time in which a power cut leaves them off.
  - rolling_upgrade - fail and name a guest that was to stay, if HA has recovered it on another node. The run ended
    without an error, with a VM away from its device.
  - rolling_upgrade, node_restart - name a guest's second copy with both nodes. The advice was to migrate the guest.
  - rolling_upgrade - stay open while a guest's home is only out of reach for now. The run ended without the guest.
  - rolling_upgrade - keep the same memory reserve on the way home as on the way out. ``homing=end`` could fill a node.
  - recover_node - name the devices that the recovery has removed when the node returns. The guest came home without
    them, and without a word.
  - migrate, preflight - never advise the HA state ``ignored``. It left a running guest without HA.
  - lab - apply a group's ``nofailback`` to requests, and fail a live migration to a node without quorum. The lab dropped
    such requests, and completed such migrations.
deprecated_features:
  - drain_hooks - the steps ``start``, ``decide`` and ``total`` of this internal module are deprecated. The role
    ``drain_node`` no longer uses them.
