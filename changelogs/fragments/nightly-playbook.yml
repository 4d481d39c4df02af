---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - api_access - if its own token is refused, the error says how to work as root instead.
  - docs - ``docs/examples/site`` skips a role whose variable is not set, and only calls ``replication_job`` again after a migration.
  - migration_network role - names ``migration_network_accept`` when it refuses the network of corosync.
  - replication_job, replication_policy - warn if ``replicas`` only names the guest's own node, and so removes its last replica.
bugfixes:
  - docs - ``docs/examples/site`` deleted a guest's only replica if ``site_replicas`` only named its ``site_node``. It now refuses that.
    Update your copy of ``site.yml``.
  - docs - ``docs/examples/site`` failed every night after a drained node was restored. It now only stops for work that is ``out_of_service``.
