---
bugfixes:
  - >-
    drain, drain_node, rolling_upgrade - ``state=abandoned`` is refused if a guest that stays away would lose its backups or offsite
    copies, as a migration is. A node that is offline can always be given up. Let the backup job run on all nodes, or run
    ``offsite_copies`` first, or accept ``backup-lost`` or ``offsite-lost``.
  - >-
    drain, drain_node, rolling_upgrade - ``state=abandoned`` fails if a guest that the work has shut down stays off on an online node.
    The work is given up anyway. Start the guest as the message or ``status`` says.
  - >-
    drain - ``state=returned`` fails if a guest stays away, as the role ``drain_node`` does, unless the node first has to be upgraded or
    to leave maintenance mode. It was green if a lock, a task or a missing replica was the cause. Name a guest in ``exclude`` to leave it where it is.
