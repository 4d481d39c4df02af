---
bugfixes:
  - Tasks read the whole log of a failed replication job, and wait for a retry, before they delete a replica that may be the only readable copy.
  - With a token that sees no volumes, a stopped guest's job runs once before its replica is deleted.
  - Without SSH, a new job no longer overwrites a failed node's last writes.
  - After a failover, the printed command also works without SSH.
  - A job can be removed although the guest's node lacks a disk.
  - guest_layout - restores the replica after a failed move, or reports that it is gone.
  - Plans and results name each loss of data that ``accept`` allows, and the copy that an enabled job overwrites.
