---
minor_changes:
  - Notifications name the cluster, and names in them cannot act as mentions, links or emphasis in a chat.
  - drain - shows the progress of moves that began before the run, and no longer says that another user started them.
bugfixes:
  - audit - says if guests have to be started by hand after a failure, and advises shared storage only where disks are the cause.
  - offsite_restore - refuses several nodes, instead of restoring the same guests on each.
  - The headline of a report is one sentence, also after a long error.
