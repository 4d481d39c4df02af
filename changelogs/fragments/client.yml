bugfixes:
  - Requests go through proxmoxer again, which has to be installed. An ``api_host`` that redirects works again, and
    execution environments get proxmoxer with the collection.
  - A write that a gateway may have passed on, or whose answer is not TLS, is neither sent again nor called refused.
  - A task that fails returns ``changed`` as true if it has written anything, or may have. A bug in the collection has the
    kind ``internal`` and a traceback, and is no longer blamed on a proxy.
  - move_disk - ``progress`` always has ``number``, ``count``, ``size`` and ``progress``.
