---
minor_changes:
  - >-
    drain, rolling_upgrade - plans and summaries fit the terminal, with a row for each guest that has downtime. A real drain
    shows its plan too.
  - node_packages - returns ``obstacles``. drain_storage - ``planned`` has ``stop``.
