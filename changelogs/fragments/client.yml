---
bugfixes:
  - Requests go through proxmoxer again, which has to be installed. An ``api_host`` that redirects works again, and
    execution environments get proxmoxer with the collection.
  - A write that a gateway may have passed on, or whose answer is not TLS, is neither sent again nor called refused.
  - A task that fails returns ``changed`` as true if it has written anything, or may have. A bug in the collection has the
    kind ``internal`` and a traceback, and is no longer blamed on a proxy.
  - move_disk - ``progress`` always has ``number``, ``count``, ``size`` and ``progress``.
  - The record of work no longer keeps nested pools, with which the inventory of community.proxmox lists no host. Update all
    controllers of a cluster together, because earlier releases do not see records of the new format 2.
  - Leases are no longer an hour off when daylight saving time ends.
