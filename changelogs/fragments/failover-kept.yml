---
breaking_changes:
  - >-
    replication_job, replication_policy, move_disk, drain_storage, apply - if each node that HA may choose has a guest's disks, a task that
    would end that is refused with ``ha-failover-lost``. HA could pick the node without them, and the guest stayed off. Narrow the
    guest's strict HA rule first, or use ``guest_layout``, ``ha: create`` or ``replication_ha: create``.
  - >-
    move_disk, drain_storage - after a move to ZFS, the guest's enabled replication jobs run at once. For an HA-managed guest, the task waits
    for them, and fails if one fails. Its token needs VM.Replicate, which the features ``sync`` and ``everyday`` have, and on 8.4 Datastore.Allocate. Add that, or accept
    ``disk-replica-lost``.
  - >-
    move_disk, drain_storage, replication_job - a token that may not read HA's settings now meets ``ha-failover-lost`` too. Keep the
    guest on shared storage or keep its replica, or accept that finding.
  - >-
    migrate, drain, move_disk, replication_job, replication_policy - if SSH fails on a guest's node but works on others, a new copy of
    a ZFS disk is refused, unless its target is seen to encrypt it. An encrypted disk could be stored in clear text. Repair the login,
    or accept ``disk-encryption-unknown``, for a job ``replica-decrypted``.
bugfixes:
  - >-
    migrate, drain, move_disk, replication_job, replication_policy, apply - if reading the backup jobs, the storages or HA's settings
    fails, what could cost backups, encryption or a failover is refused. Run the task again when the cluster answers.
  - >-
    replication_policy, apply - write a guest's HA rule before they remove its replica. With ``ha: create``, the old replica and
    the old rule stay until each node of the new rule has its first copy. Run the policy again then.
  - >-
    replication_policy, apply - no longer overwrite the nodes of one of their HA rules that somebody has narrowed by hand.
