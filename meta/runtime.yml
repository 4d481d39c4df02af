---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later

requires_ansible: ">=2.19.0"

# One module_defaults block for everything that talks to the API: group/pve.mobility.api
action_groups:
  api:
    - api_access
    - cluster_info
    - cluster_options
    - cluster_ready
    - drain
    - drain_storage
    - failover_drill
    - failover_info
    - follow
    - import_vm
    - import_wave
    - migrate
    - migration_network_info
    - move_disk
    - node_hosts
    - node_identity
    - node_maintenance
    - node_packages
    - node_restart
    - offsite_note
    - preflight
    - recover_node
    - remote_migrate
    - replication_info
    - replication_job
    - replication_policy
    - status
    - upgrade_plan
    - upgrade_step
    - zfs_storage
    - zfs_storage_info

# One action plugin runs them all, inside the Ansible worker where that is possible.
plugin_routing:
  modules:
    api_access: &api {action_plugin: pve.mobility.migrate}
    cluster_info: *api
    cluster_options: *api
    cluster_ready: *api
    drain: *api
    drain_storage: *api
    failover_drill: {action_plugin: pve.mobility.node_maintenance}
    failover_info: *api
    follow: *api
    import_vm: *api
    import_wave: *api
    migration_network_info: *api
    move_disk: *api
    node_restart: {action_plugin: pve.mobility.node_packages}
    offsite_note: *api
    recover_node: {action_plugin: pve.mobility.node_packages}
    replication_info: *api
    replication_job: *api
    replication_policy: *api
    upgrade_state:
      deprecation:
        removal_version: 2.0.0
        warning_text: Use the playbook pve.mobility.status, or pve.mobility.upgrade_report with its option journal.
    zfs_storage: *api
    zfs_storage_info: *api
