---
bugfixes:
  - >-
    migrate, follow - the node that a replicated container has left also drops its page cache after ``wait=false``, or after a run
    was killed. ``follow`` or the next migration, drain or upgrade makes the drop, and ``status`` names it until then. Give ``follow``
    the inventory with SSH that ``migrate`` has.
  - >-
    migrate, drain, node_maintenance, rolling_upgrade - without SSH, a replicated container is refused a node whose task list does not
    reach back to its boot, because the container may have run there. Add the node to the inventory with SSH, or accept
    ``zfs-stale-pages``.
