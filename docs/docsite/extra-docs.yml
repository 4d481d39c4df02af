---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later

sections:
  - title: Start here
    toctree:
      - install
      - {ref: nightly_playbook, title: "Keep guests as code"}
  - title: Core modules and roles
    toctree:
      - {ref: first_migration, title: "migrate: live migration"}
      - {ref: disks, title: "move_disk: storage migration"}
      - {ref: replication, title: "replication_job: ZFS replication"}
      - {ref: layout, title: "guest_layout: all three in one task"}
      - {ref: preflight, title: "preflight"}
      - {ref: rolling_upgrade, title: "rolling_upgrade"}
      - {ref: standards, title: "zfs_storage"}
      - {ref: migration_network, title: "migration_network"}
  - title: Audit and drain
    toctree:
      - first_audit
      - first_drain
      - movable
  - title: Migrate from elsewhere
    toctree:
      - between_clusters
      - moving_from_vmware
  - title: Rehearse and resume
    toctree:
      - rehearsal
      - work_in_progress
  - title: Disaster recovery
    toctree:
      - offsite_copies
      - failover_drills
      - recovery
  - title: Your environment
    toctree:
      - placement
      - inventory
      - automation
  - title: Reference
    toctree:
      - playbooks
      - {ref: as_code, title: "The cluster file, drift and apply"}
      - input
      - migration_details
      - storage_details
      - replication_details
      - upgrade_details
      - login_details
      - findings
      - errors
      - privileges
      - security
  - title: More
    toctree:
      - updating
      - other_tools
      - acceptance
      - how_it_is_tested
