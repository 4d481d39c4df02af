---
minor_changes:
  - >-
    Findings, plans and the module documentation use the terms of Proxmox VE, such as live migration, reboot, ISO and HA-managed.
    The names of options, results and findings are unchanged. Match findings by their ``id``, not by their text.
