---
minor_changes:
  - >-
    The acceptance suite runs on a cluster without ZFS, and compares the space that is predicted for moves on LVM-thin with ``lvs``.
    It uses thin pools of its own. The lab has ``vgs``, ``lvcreate`` and ``lvremove`` for them. It also tries each way of ``pinned=auto``.
