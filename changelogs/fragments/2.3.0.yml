---
release_summary: >-
  During a task, a guest keeps its failover whenever it can. An exported file only states what exists, and the site
  example only checks at night. There is no new option. Each new refusal prevents a loss, and says what to do.
breaking_changes:
  - If the token sees no volumes, a stopped guest's job runs once before its replica is deleted. If that job is disabled,
    enable it, or use ``cleanup=keep``.
  - Without SSH too, a new job is refused if its target has volumes of the guest, which may hold a failed node's last
    writes. Set them aside with ``repair``, or accept ``replica-newer-data``.
  - A job that is enabled gets the refusals of a new one, as for a full pool. Free space, or leave it disabled.
  - A token's secret in ``api_token_id`` or ``api_user`` is refused, also beside a password. Move it to ``api_token_secret``.
  - guest_layout - refuses a node that lacks the guest's hook script, bridge or snippet, also for a stopped guest. Add
    that, or accept the finding.
minor_changes:
  - export - lists a guest's own node among its replicas, claims no later disk or replica, and gives no ``node`` to a
    guest that HA has only parked. Export your layouts again.
  - guest_layout - the plan names its assumed speeds, borrowed rates, and linked clones that become full copies. Many
    changes or refusals are planned several times faster.
  - The site example fails for drift at night, and takes consents for one run. Copy it again. Earlier copies still work.
  - Plans and results name each loss of data that ``accept`` allows, and the copy that an enabled job overwrites.
security_fixes:
  - Verbose output, traces and errors no longer show secrets from a guest's configuration, such as a container's ``env``
    in ``failover_drill`` and ``recover_node``, or a VM's ``args``. If you have shared such output, change those passwords.
  - A token's secret that was swapped with its ID no longer shows with ``-vvv``, or in Ansible's log. If yours did, renew it.
bugfixes:
  - Our HA rule only names one node from the arrival of a disk until its first copy, and never a replica that lacks a
    disk. A running VM gets that copy between long moves.
  - Our HA rule keeps its priorities, and prefers frequent replicas to weekly ones. A local snippet, a sleeping replica
    or ``apply`` no longer leaves it with one node. If all replicas lack the snippet, they stay in the rule, with a warning.
  - A new replica inherits from the most frequent job that it replaces.
  - All waits for jobs grow with their copies, outlast a silent pvestatd, and end if the job is disabled or deleted.
  - Before a replica is deleted, tasks read the whole log of a failed run, and wait for a retry.
  - After a failover, the printed command also works without SSH.
  - A job can be removed although the guest's node lacks a disk.
  - A task that is launched again at once enables the job that a disk move has paused.
  - With ``Datastore.Allocate``, tasks delete the old cloud-init volume on which HA's failback keeps failing.
  - An inactive unused disk counts with its size, and a cloud-init drive needs no ``zfs-snapshots-unknown``.
  - On Proxmox VE 8.4, advice names ``Datastore.Allocate`` instead of ``VM.Replicate``.
  - A VMID of thousands of digits is refused instead of crashing a module.
  - failover_drill - sets a container's ``env`` through the API. If that refuses a variable's name, ``left_out`` has ``env``.
  - guest_layout - restores the replica after a failed move, or says that it is gone.
  - guest_layout - changes a template with its clones, and HA partners, in one run. A swap never parks a VM on a newer node.
  - guest_layout - an entry without ``replicas`` that moves nothing no longer waits for a new or failing job.
  - replication_policy - no longer says "Nothing was changed" after it has created jobs.
  - rolling_upgrade - keeps a replica that somebody adds while its guest is away.
