---
bugfixes:
  - >-
    replication_job, replication_policy, apply - refuse a first job whose snapshot of thick volumes would fill the guest's own pool,
    alone or with the other new jobs of the task. Free space, make the volumes thin, or accept ``space-source``.
