---
minor_changes:
  - lab - the nodes answer ``pvecm status``, ``qm list`` and ``pct list``, so hooks that use them can be rehearsed.
