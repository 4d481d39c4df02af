---
bugfixes:
  - If HA's failback keeps failing on an old cloud-init volume, a task that wants the VM on that node deletes the volume
    between two attempts. That needs ``Datastore.Allocate``.
