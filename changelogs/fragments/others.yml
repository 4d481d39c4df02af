minor_changes:
  - "The placement rule ``keep: home`` brings guests back after any work. Plans warn of guests of Terraform without it."
---
bugfixes:
  - A VM that stays paused after its move is resumed. If that fails, so does each later run, and ``status`` names it.
  - A node that is being shut down is no target, and guests are found again after HA has started them elsewhere.
  - drain - no longer moves containers offline that an aborted move has shut down.
  - failover_info - knows the mapped devices that guests of other nodes hold.
  - A move warns if the target lacks the fleecing storage of a backup job.
  - move_disk - refuses to move the EFI disk of a running VM with a machine version before 10.0 to LVM or ZFS, which fails.
  - A password works with proxmoxer 1.2.
security_fixes:
  - No redirect to another host is followed. It would get the ticket.
  - offsite_copies - copies have no device on the offsite server, which would activate the LVM and RAID inside them.
  - A rehearsal refuses ``rsync``, ``scp`` and ``sftp`` on the controller, and so ``ansible.posix.synchronize``.
