# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
---
minor_changes:
  - apply - plans all steps before the first, and prints the ID of the plan. With ``plan`` it takes no other steps. It has
    ``report`` and the webhook, and in a terminal the playbook asks before it stops or removes something.
  - export - ``update=true`` takes the changes of a cluster into an existing file, and keeps its comments and rules. It needs
    ruamel.yaml. The file names its cluster (``pve_cluster``) and its guests (``pve_guests``).
deprecated_features:
  - export_info - the options ``dest`` and ``overwrite``. Use the module ``export``.
bugfixes:
  - apply - a storage that the file leaves out is no longer emptied and removed; that needs ``state=absent`` and ``move_to``.
    An omitted ``mountpoint`` stays. Another ID of the same dataset never gets a copy.
  - apply, drift - refuse the file of another cluster, and one with a repeated key. ``apply`` refuses empty
    ``replication_rules``, and needs ``allow=removals`` to unset a limit, disable a job or take a storage from a replica.
  - apply, drift - a deleted guest is one drifted item, and no longer ends the comparison.
  - apply - backup jobs and ``vmstatestorage`` follow a new storage ID, and permissions on the old one stop its removal.
  - apply, replication_job - the replica of a guest whose node is offline is not removed, and ``recover_node`` can use that
    of a job that is marked for removal.
