---
bugfixes:
  - On Proxmox VE 8.4, the advice on pausing a replication job and on updating a replica names ``Datastore.Allocate``
    instead of ``VM.Replicate``, which does not exist there.
