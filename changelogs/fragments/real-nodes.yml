---
bugfixes:
  - recover_node, audit - no longer end with an internal error when they list the processes of a node over SSH.
  - The playbooks show the traceback of an internal error with ``ANSIBLE_DISPLAY_TRACEBACK=error``.
