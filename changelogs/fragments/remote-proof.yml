---
bugfixes:
  - remote_migrate - never starts a copy that no task has handed over, even if somebody has unlocked it.
  - remote_migrate - ``delete`` keeps the source if the target was replaced or restored, or the source was used, since the move.
  - remote_migrate - moves guests on storage plugins such as LINSTOR, copies all settings of a backup job, and reports and ends the
    exclusion of the kept source.
