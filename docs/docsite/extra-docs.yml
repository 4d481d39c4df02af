---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later

sections:
  - title: Start here
    toctree:
      - install
      - first_audit
      - concepts
  - title: Guides
    toctree:
      - first_migration
      - between_clusters
      - moving_from_vmware
      - disks
      - replication
      - offsite_copies
      - failover_drills
      - recovery
      - first_drain
      - placement
      - rolling_upgrade
      - packages
      - ceph
      - rehearsal
      - preflight
      - standards
      - inventory
      - molecule
      - work_in_progress
      - awx
      - scale
      - runbooks
  - title: Reference
    toctree:
      - playbooks
      - input
      - findings
      - errors
      - privileges
      - security
  - title: More
    toctree:
      - faq
      - by_hand
      - from_community
      - how_it_is_tested
      - architecture
