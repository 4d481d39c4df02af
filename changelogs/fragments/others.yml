---
bugfixes:
  - A VM that stays paused after its move is resumed. If that fails, so does each later run, and ``status`` names it.
  - A node that is being shut down is no target, and guests are found again after HA has started them elsewhere.
  - drain - no longer moves containers offline that an aborted move has shut down.
  - failover_info - knows the mapped devices that guests of other nodes hold.
  - A move warns if the target lacks the fleecing storage of a backup job.
