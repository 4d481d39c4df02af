---
bugfixes:
  - recover_node, audit - no longer end with an internal error when they list the processes of a node over SSH.
  - The playbooks show the traceback of an internal error with ``ANSIBLE_DISPLAY_TRACEBACK=error``.
  - evacuate_node, drain_node - without ``maintenance``, refuse at the start if an HA rule would bring a guest back.
  - failover_check, audit, recover_node - judge a start elsewhere with the guest's pending changes.
  - offsite_copies - copies an added disk at once, and still counts the earlier copies.
  - move_disk, status, audit - report offsite copies that a moved disk ends.
minor_changes:
  - Live migrations are faster by default, because they leave out connection tracking where the firewall is off.
  - Estimates learn the fixed cost of a move from earlier migrations, and the time left follows the finished moves.
