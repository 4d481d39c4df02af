---
minor_changes:
  - cluster_info - the result has schema 7, with ``arch`` of nodes, ``memory_shared`` in ``node_facts``, ``least_mem`` of guests, and their ``gateways``.
  - preflight - the new finding ``cpu-arch`` keeps guests from nodes with another CPU architecture, in every command that migrates or recovers them.
  - preflight - ``uplink-lost`` reports a guest whose gateway is an address of the node that it leaves.
  - lab - Linux VMs lock a loaded CD-ROM tray unless they have ``udev`` set to false, and the guest agent lists mounts.
bugfixes:
  - drain, rolling_upgrade - ``pinned=auto`` refuses a fault of the cluster instead of shutting guests down. Use ``stay`` or ``pinned=stop`` to go ahead.
  - drain, migrate, rolling_upgrade - an unused ISO in a locked tray is ejected if the guest agent shows no mount. Otherwise the plan prints the command.
  - drain, rolling_upgrade - a guest that has rebooted counts with its memory in the accepted plan, so that nodes are not overfilled.
  - drain, migrate, rolling_upgrade - plans and checks account for pages that KSM has merged, and for the cache of Windows on Proxmox VE 8.
