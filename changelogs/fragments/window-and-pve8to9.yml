---
minor_changes:
  - rolling_upgrade - ``accept_checks=pve8to9:WORD`` accepts a failure of ``pve8to9``, and its boot loader warnings stop the upgrade.
  - rolling_upgrade - ``check_from`` tells ``--check`` when the window begins, and the page of the plan shows how far it reaches.
  - Reports show when each node was worked on, and a container that restarts for its move has a ``downtime_ms``.
bugfixes:
  - Records of work are written through an API host of Proxmox VE 9 if there is one, because a node of 8 drops the privileges of 9.
