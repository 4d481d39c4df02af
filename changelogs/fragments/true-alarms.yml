---
minor_changes:
  - >-
    audit, preflight - the output fits the terminal. Guests that cannot leave are grouped by their cure, the one that frees most first, and
    a reason that holds for several guests is printed once. A pool with another ID on each node is named (``storage-per-node``).
  - Findings that ask for a privilege name the feature and the command that grants it, also in the role ``zfs_storage``.
bugfixes:
  - A node whose ``pve-ha-lrm`` has stopped gets no guests of HA (``ha-node-state``), and is no longer said to have a wrong clock.
  - A container under HA is not shut down for a move while SSH to the target is known to fail (``ssh-fails``).
  - Two answers that are lost at the same time no longer make the checks give up a healthy node.
  - >-
    A guest that is off after it has worked for two minutes on its target no longer counts as killed by its move. It is named in a warning,
    and drains and upgrades go on.
  - node_maintenance - a long replication run no longer counts as a failure of HA's moves.
  - Messages no longer ask for privileges when a list of volumes has only failed, nor call ``max_down`` a placement rule.
  - preflight - does not advise adding nodes to an inventory that it does not use.
