---
bugfixes:
  - move_disk, drain_storage - warn (``disk-replica-anew``) when a replicated disk has to be replicated again in full.
  - While a cluster runs both 8.4 and 9, pools are written through a node of 9, so that roles keep their privileges.
    Without such a node in ``api_host``, new work is recorded in a file.
  - After Ctrl-C, the line that says which moves continue was sometimes missing.
