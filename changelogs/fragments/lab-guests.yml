---
minor_changes:
  - lab - Linux VMs are small after a boot. Guests take ``memory_shared`` and ``memory_standby``, and a node's ``cpu`` takes ``arch``.
  - lab - a node that boots waits 3 s after each VM without ``up``, and since 9.1.2 starts the guests of one order side by side.
