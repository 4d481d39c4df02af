---
bugfixes:
  - >-
    migrate, drain, rolling_upgrade, apply - the automatic ``bwlimit`` only goes by the links of a migration's two nodes. A long copy
    gets the whole safe rate, and copies that share it get parts by their size. Plans and check mode estimate with these limits.
    Where a limit may apply, the link speed of every node is read over SSH.
  - >-
    migrate, drain, rolling_upgrade, apply - short copies that together fill corosync's only link for a minute get the automatic
    ``bwlimit`` too, and take up to 1.6 times as long. A VM that changes its data nearly as fast as its limit takes longer, or
    does not converge. Set ``bwlimit``, or ``accept=corosync-flooded`` for no limit.
  - >-
    migrate, drain, rolling_upgrade, apply, remote_migrate - never send or advise a ``bwlimit`` above 2047 MiB/s, and lower a higher one.
    Proxmox VE lets such a limit overflow, so offline copies crawled.
  - >-
    migrate, apply - an unset ``timeout`` grows by the time that copies need under the automatic ``bwlimit``, also in a run that adopts
    them. To keep a fixed hour, set ``timeout=1h``, or ``step_timeout=1h`` in the playbook ``apply``.
minor_changes:
  - >-
    drain, upgrade_plan - plans have version 9, with ``safe_rates`` and the ``share`` of each move. Earlier plans still run.
