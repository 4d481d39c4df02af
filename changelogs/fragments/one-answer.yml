---
minor_changes:
  - preflight - ``guest`` and ``target`` take the lists and selectors of ``migrate``, and the guests are counted together.
  - preflight - add the option ``eject``.
  - preflight - report in ``not_checked`` what was assumed without SSH, or with saved ``facts``.
  - migrate, move_disk, replication_job - a refusal lists all its causes, each with its remedy. Advice for
    ``target_storage`` names storages of the target.
  - replication_job - print a line for each job that is created, changed or removed, also in check mode.
  - replication_job, replication_policy, apply - warn before removing a replica on a node where HA may start the guest.
  - replication_job, replication_policy - warn if a replica that moves to another node loses its schedule or rate limit.
  - audit, drain - the new warning ``replica-empty`` advises removing a job whose guest is on shared storage.
bugfixes:
  - migrate, preflight - block a migration that HA is certain to undo (``ha-preferred-node``), and choose a target on
    which the guest stays. A container was shut down, migrated there and back, and the task failed.
  - preflight - block what ``migrate`` refuses for its options (``option-refused``).
  - preflight, upgrade_plan - read the link speed and the guest agents as the run does, and report
    ``corosync-flooded``. The estimate assumed 10 Gbit/s.
  - preflight - do not block a drain on Proxmox VE 9.3 for a guest that leaves its preferred node by maintenance mode.
  - migrate - also report ``corosync-flooded`` for a single guest.
  - migrate - migrate none of several guests if an option does not work for one of them.
  - migrate - refuse in check mode too that guests of a negative affinity rule go to the same node.
  - migrate - fail in check mode if HA keeps repeating the wanted migration, and a finding blocks it.
  - migrate - do not fail for ``mode`` if the guest is already on its target.
  - migrate - check the replication jobs of a VM on shared storage. Check mode passed what Proxmox VE refused.
  - migrate - while a guest is off after a failed restart migration, later items of the loop shut down no other.
  - replication_job, replication_policy - count the first copies that are still to come. Tasks in a loop could overfill
    a pool without a warning. If only the end of those copies shows whether there is room, ``replication_job`` waits.
  - replication_policy - list a guest in ``cannot`` if its replica is certain not to fit after the others.
  - replication_job, replication_policy - keep the warnings if the task fails.
  - replication_job - do not call a replication a migration after Ctrl-C.
