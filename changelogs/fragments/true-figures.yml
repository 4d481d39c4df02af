---
security_fixes:
  - >-
    login - a token ID or user that is pasted as ``user@realm!name=SECRET`` is refused without printing the secret. If you have made
    that mistake before, look for the secret in your logs, and renew the token.
bugfixes:
  - >-
    audit, preflight - "Work lost" and ``loss_s`` are at least the longest interval of the replication schedule. They only had the
    replica's present age. Raise limits that a play compares with ``loss_s``.
  - >-
    rolling_upgrade, drain - a guest's uptime no longer counts as its boot time and downtime if the first look at it is slow.
  - >-
    drain, rolling_upgrade - a node whose release could not be read is named as such, with the ID ``not-judged``. It was called older,
    and ``pinned=auto`` could shut a guest down for that. Run the task again when the node answers.
  - >-
    Advice - ``backup-lost`` names the storage that the target lacks. The audit no longer says that ``zfs_storage`` empties unlisted
    datasets. The refusals of a node in two ``sets`` and of a bare ``nodes`` name a way out. That of a hook for another node
    advises ``--limit``.
  - >-
    drain, drain_node - ``state=restored`` reports a change when it opens a drained node, so handlers of that task now run.
