---
minor_changes:
  - status_info - each entry of ``work`` has ``out_of_service``.
bugfixes:
  - migrate, drain, cluster_ready - a node that has all its guests back no longer counts as drained.
