---
minor_changes:
  - The Python package proxmoxer is required again. Execution environments get it with the collection.
bugfixes:
  - An ``api_host`` that redirects works again.
  - A write that a gateway may have passed on, or whose answer is not TLS, is not repeated, and not reported as refused.
  - A task that fails returns ``changed`` as true if it has written anything, or may have. A bug in the collection has the
    kind ``internal`` and a traceback, and is no longer blamed on a proxy.
  - move_disk - ``progress`` always has ``number``, ``count``, ``size`` and ``progress``.
  - The record of work no longer keeps nested pools, with which the inventory of community.proxmox lists no host. Update all
    controllers of a cluster together, because 0.3.0 does not see the new records.
  - Leases are no longer an hour off when daylight saving time ends.
