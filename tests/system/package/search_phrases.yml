---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Phrases from public threads and posts about Proxmox VE, some of them shortened. The right pages are model-labelled.
# Do not adapt a phrase to the manual.
- phrase: live migration
  pages: [first_migration]
  source: https://github.com/theforeman/foreman_fog_proxmox/issues/172
- phrase: migrate VM
  pages: [first_migration, migrate_module]
  source: https://github.com/UrielCh/proxmox-api/issues/37
- phrase: migrate VM with local disks
  pages: [first_migration, migrate_module]
  source: https://github.com/PegaProx/project-pegaprox/issues/629
- phrase: migrate a VM to another cluster
  pages: [between_clusters, remote_migrate_module]
  source: https://github.com/UrielCh/proxmox-api/issues/37
- phrase: cross cluster migration
  pages: [between_clusters, remote_migrate_module]
  source: https://github.com/PegaProx/project-pegaprox/issues/829
- phrase: affinity rules
  pages: [placement]
  source: https://github.com/Pr0zak/ProxBalance/issues/23
- phrase: anti-affinity
  pages: [placement]
  source: https://github.com/PegaProx/project-pegaprox/issues/629
- phrase: live migration between Intel and AMD
  pages: [movable, findings]
  source: https://forum.proxmox.com/threads/live-migration-between-intel-xeon-and-amd-epyc2-linux-guests.68663/
- phrase: ESXi to Proxmox migration
  pages: [moving_from_vmware, import_vm_module, import_wave_module]
  source: https://github.com/PegaProx/project-pegaprox/issues/222
- phrase: Device or resource busy
  pages: [errors]
  source: https://github.com/adminsyspro/proxcenter-ui/issues/995
- phrase: Permission check failed
  pages: [errors, privileges]
  source: https://github.com/ansible-collections/community.proxmox/issues/190
- phrase: API token privilege separation
  pages: [privileges, security, api_access_module, api_access_role]
  source: https://github.com/adminsyspro/proxcenter-ui/issues/9
- phrase: host failure
  pages: [recovery, recover_node_module]
  source: https://github.com/theforeman/foreman_fog_proxmox/issues/172
- phrase: node maintenance
  pages: [first_drain, node_maintenance_module]
  source: https://ashimov.com/posts/proxmox-no-downtime-upgrades/
- phrase: drain a node
  pages: [first_drain, drain_module, drain_node_role]
  source: https://ashimov.com/posts/proxmox-no-downtime-upgrades/
- phrase: no-downtime upgrades
  pages: [rolling_upgrade, rolling_upgrade_role]
  source: https://ashimov.com/posts/proxmox-no-downtime-upgrades/
- phrase: pve8to9
  pages: [rolling_upgrade]
  source: https://ashimov.com/posts/proxmox-no-downtime-upgrades/
- phrase: ZFS replication
  pages: [replication]
  source: https://www.saturnme.com/how-zfs-replication-works-in-a-two-node-proxmox-ve-9-cluster
- phrase: replication failed
  pages: [errors, replication]
  source: https://cr0x.net/en/proxmox-replication-failed-recovery
- phrase: storage migration
  pages: [disks]
  source: https://www.anystackarchitect.com/live-migration-storage-migration-and-zfs-replication-on-proxmox-ve-9-1/
