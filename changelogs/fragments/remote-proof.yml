---
bugfixes:
  - remote_migrate - never starts the copy in the target cluster unless the migration task has handed it over,
    even if somebody has unlocked it.
  - remote_migrate - ``delete`` keeps the source if the target was replaced or restored, or the source was used, since the move.
  - remote_migrate - moves guests on storage plugins such as LINSTOR, and copies all settings of a backup job.
  - remote_migrate - reports that backup jobs for all guests exclude the kept source, and removes that exclusion with ``delete``.
