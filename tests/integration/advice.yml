---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Each command in a text of the collection, by file, with the tests that run it as printed and see the trouble end.
# A test is named from this folder. Instead of tests, a row can have:
#   like TEST  that test runs the same command, taken from another message
#   looks      it changes nothing
#   sent       the collection runs it itself: see tests/system/programs/shells
#   prose      it names a program or a process, and is not meant to be typed
api/errors.py:
  pct unlock: like reports/test_advice_guests::test_a_refused_move[ct-lock]
  pvesm status: looks
  qm unlock: reports/test_advice_guests::test_a_lock_that_proxmox_ve_itself_reports
checks/absent_disks.py:
  ansible-playbook pve.mobility.recover_node: recovery/test_misplaced_guests::test_the_guest_is_named_with_a_cure_that_works
checks/condition.py:
  ansible-playbook pve.mobility.migrate: reports/test_advice_guests::test_a_guest_that_may_be_another
  qm resume: reports/test_advice_guests::test_a_vm_that_stayed_paused
  qm start: reports/test_advice_guests::test_a_vm_that_waits_for_a_dead_source
  qm stop: reports/test_advice_guests::test_a_vm_that_waits_for_a_dead_source
checks/disk_size.py:
  qm disk resize: checks/test_blocking_findings::test_a_live_copy_of_an_odd_size_is_refused_and_works_after_the_advice
checks/disks.py:
  pct set --protection: reports/test_advice_data::test_what_stops_a_new_storage_id[protection]
  pvesm status: looks
  zfs set: reports/test_advice_data::test_a_volume_that_stays_thick_under_a_thin_storage_id
checks/pause.py:
  qm set --migrate_downtime: move/test_convergence::test_a_longer_migrate_downtime_is_refused_until_it_is_lowered_as_advised
checks/stale_pages.py:
  ansible-playbook pve.mobility.migrate: guards/test_stale_pages::test_status_names_a_drop_that_nobody_has_made_and_its_command_makes_it
checks/thin_pools.py:
  lvextend --poolmetadatasize: checks/test_thin_pools::test_full_metadata_is_refused_until_it_is_enlarged_as_advised
execution/guest/full_pool.py:
  qm resume: checks/test_thin_pools::test_a_move_that_has_filled_a_pool_names_the_halted_vms_and_their_cure
checks/ha.py:
  ha-manager add: reports/test_advice_guests::test_an_ha_manager_that_is_stuck
  ha-manager remove: reports/test_advice_guests::test_an_ha_manager_that_is_stuck
  ha-manager set --state disabled: reports/test_advice_guests::test_a_refused_move[ha-error]
  ha-manager set --state started: reports/test_advice_guests::test_a_running_guest_that_ha_would_stop
  ha-manager status: reports/test_advice_guests::test_an_ha_manager_that_is_stuck
  qm|pct unlock: reports/test_advice_guests::test_an_ha_manager_that_is_stuck
checks/formats.py:
  ansible-playbook pve.mobility.move_disk: checks/test_failure_causes::test_a_container_changes_its_type_of_storage_by_the_way_that_is_named
checks/ha_recovery.py:
  ha-manager set --max_relocate: reports/test_advice_guests::test_a_guest_that_ha_may_not_relocate
checks/left_behind.py:
  zfs destroy: reports/test_advice_data::test_a_kept_dataset_whose_guest_has_its_successor
checks/locks.py:
  pct unmount: reports/test_advice_guests::test_a_refused_move[mounted]
  qm|pct unlock: reports/test_advice_guests::test_a_refused_move[vm-lock] reports/test_advice_guests::test_a_refused_move[ct-lock]
checks/media.py:
  qm set: reports/test_advice_guests::test_a_locked_iso_without_an_agent
  qm set --revert: reports/test_advice_guests::test_a_refused_move[pending-image]
checks/migration_network.py:
  ifup …: checks/test_networks::test_an_address_that_is_not_in_effect_is_refused_until_the_printed_command_has_run
checks/network.py:
  ifreload -a: checks/test_networks::test_a_bridge_that_is_not_in_effect_is_refused_until_the_printed_command_has_run
  ifup …: checks/test_networks::test_a_bridge_that_is_not_in_effect_is_refused_until_the_printed_command_has_run
  pvesh set: checks/test_networks::test_a_bridge_that_is_not_in_effect_is_refused_until_the_printed_command_has_run
checks/nodes.py:
  ansible-playbook pve.mobility.evacuate_node: move/test_drained_target::test_a_drained_target_is_refused_until_the_printed_command_has_run
  chronyc tracking: looks
  ha-manager crm-command node-maintenance: reports/test_advice_guests::test_a_refused_move[maintenance]
  systemctl restart: reports/test_advice_nodes::test_a_node_that_does_not_report_its_state
checks/receivers.py:
  pvesm import: prose
  zfs recv: prose
checks/receiving_pool.py:
  zpool status: looks
checks/releases.py:
  apt-get install: upgrade/test_major_upgrade_refusals::test_no_vm_with_jumbo_frames_leaves_an_early_8_for_9
  apt-get update: upgrade/test_major_upgrade_refusals::test_no_vm_with_jumbo_frames_leaves_an_early_8_for_9
checks/remote.py:
  pvesr delete --keep: reports/test_advice_offsite_and_remote::test_a_job_to_an_offline_node_that_keeps_a_guest_from_leaving
checks/replication.py:
  pvesr schedule-now: reports/test_advice_data::test_a_job_that_has_never_completed_a_run
checks/shared_flag.py:
  pvesm set --is_mountpoint: reports/test_advice_data::test_a_folder_that_is_only_flagged_as_shared
  pvesm set --shared: reports/test_advice_data::test_a_folder_that_is_only_flagged_as_shared
checks/space.py:
  pvesm set --sparse: reports/test_advice_data::test_a_thick_volume_whose_snapshot_does_not_fit
  zfs list: looks
  zfs set: reports/test_advice_data::test_a_thick_volume_whose_snapshot_does_not_fit
checks/storage.py:
  pvesm status: looks
checks/storage_loss.py:
  pveum acl modify: reports/test_advice_data::test_what_stops_a_new_storage_id[permission]
checks/work.py:
  ansible-playbook pve.mobility.status: looks
checks/zfs.py:
  zfs destroy: replication/test_replica_verdict::test_the_snapshot_of_a_removed_job_goes_with_the_printed_command
  zfs release: reports/test_advice_data::test_a_hold_on_a_snapshot_of_replication
  zpool status: looks
api/pvesh.py:
  pvesh get: sent
execution/drain/earlier_moves.py:
  ha-manager status: looks
execution/drain/unfinished.py:
  ansible-playbook pve.mobility.evacuate_node:
    drain/test_unfinished::test_an_interrupted_drain_stops_the_next_node_until_it_is_finished_as_advised
execution/drain/way_back.py:
  ha-manager status: looks
execution/drain/restore.py:
  ansible-playbook pve.mobility.migrate: reports/test_advice_guests::test_a_guest_that_an_abandoned_drain_leaves_away
execution/failover/drill_replication.py:
  pvesh create: sent
execution/grant_command.py:
  ansible-playbook pve.mobility.api_access: api/test_first_token::test_the_printed_command_cures_the_refusal
execution/guest/discs.py:
  qm set --boot: drain/test_pinned_auto::test_a_token_that_cannot_restore_the_boot_order_prints_the_command
execution/guest/boot.py:
  systemctl is-system-running: sent
execution/imports/importing.py:
  qm unlock: imports/test_import_vm::test_a_failed_live_import_is_unlocked_by_hand_and_then_starts_again
execution/move/ha_attempts.py:
  ha-manager migrate: drain/test_ha_keeps_trying::test_a_drain_names_the_partner_that_has_stayed_and_the_command_that_helps
  ha-manager status: looks
execution/move/in_progress.py:
  ha-manager status: looks
execution/move/outcome.py:
  qm|pct unlock: move/test_endless_waits::test_a_lock_that_the_cancelled_task_leaves_ends_with_the_printed_commands
  pvesh delete: move/test_endless_waits::test_a_copy_that_the_token_may_not_cancel_ends_with_the_printed_commands
execution/move/observe.py:
  qm resume: reports/test_advice_guests::test_a_vm_that_stayed_paused
execution/move/verdict.py:
  qm|pct …: reports/test_advice_guests::test_a_move_whose_source_died_after_the_handover
execution/executor/maintenance.py:
  ha-manager crm-command arm-ha: reports/test_advice_nodes::test_ha_that_is_disarmed
  ha-manager crm-command node-maintenance: sent
execution/node/ceph.py:
  ceph -s: looks
  ceph osd pool: looks
  pveceph mds: reports/test_advice_nodes::test_ceph_that_cannot_spare_a_daemon[metadata]
  pveceph mon create: reports/test_advice_nodes::test_ceph_that_cannot_spare_a_daemon[monitor]
  systemctl status: looks
execution/node/health.py:
  corosync-cfgtool -s: looks
  ip: looks
  zpool status: looks
execution/node/keys.py:
  zfs get: looks
execution/node/noout.py:
  ceph …: reports/test_advice_nodes::test_noout_that_is_left_set
execution/node/quorum.py:
  pvecm expected: reports/test_advice_nodes::test_one_of_two_nodes_stays_down
  pvecm qdevice setup: reports/test_advice_nodes::test_one_of_two_nodes_cannot_restart_without_a_qdevice
  pvecm status: looks
execution/node/provided.py:
  pvesm status: looks
  systemctl status: looks
execution/node/ready.py:
  ceph -s: looks
  ha-manager crm-command node-maintenance: reports/test_advice_nodes::test_a_node_that_is_in_maintenance_mode
  proxmox-boot-tool kernel list: looks
  pvesm status: looks
  systemctl status: looks
execution/offsite/restore.py:
  qm|pct start: reports/test_advice_offsite_and_remote::test_a_guest_of_a_dead_node_comes_back_from_its_offsite_copy
  zfs destroy: reports/test_advice_offsite_and_remote::test_the_disks_that_a_failed_restore_could_not_remove
execution/offsite/restore_guest.py:
  ha-manager remove: reports/test_advice_offsite_and_remote::test_a_guest_that_ha_may_still_start
  zfs rename: offsite/test_offsite_restore::test_an_old_replica_is_kept_and_the_remedy_works
  zfs set: reports/test_advice_offsite_and_remote::test_a_restored_disk_that_stayed_thin
execution/power/reboot.py:
  ha-manager set --state started: sent
  systemctl start: sent
  qm stop: sent
  qm wait --timeout: sent
  qm|pct stop: power/test_shutdown_and_start::test_the_command_for_a_vm_that_ignores_its_button_lets_the_upgrade_go_on
  qm|pct shutdown --timeout: sent
  qm|pct start: sent
  systemctl reboot: sent
  systemctl stop: power/test_shutdown_and_start::test_the_command_for_a_vm_that_ignores_its_button_lets_the_upgrade_go_on
execution/packages/apt.py:
  apt-get -s: looks
execution/packages/boot_loader.py:
  apt-get -s: looks
execution/packages/checklist.py:
  apt-get install: upgrade/test_major_upgrade_refusals::test_the_module_stops_there_too
  apt-get remove: upgrade/test_major_upgrade_refusals::test_the_module_stops_there_too
execution/packages/dkms.py:
  dkms status: sent
execution/packages/goal.py:
  apt-cache madison: sent
execution/packages/job.py:
  apt-get -q --fix-broken: sent
  dpkg … --configure: sent
execution/packages/major.py:
  apt-mark showhold: looks
  pve-network-interface-pinning generate: reports/test_advice_nodes::test_cards_that_9_may_rename
execution/packages/obstacles.py:
  apt-get install: ../system/programs/test_bootable::test_the_advice_brings_the_headers_although_newer_ones_are_out
  dkms autoinstall: like ../system/programs/test_bootable::test_the_advice_builds_the_modules_of_the_next_kernel
  dkms status: looks
execution/packages/old_code.py:
  proxmox-boot-tool kernel list: looks
execution/packages/run.py:
  apt-mark unhold: upgrade/test_major_upgrade_refusals::test_holds_and_pins_end_as_advised
  dpkg --audit: looks
  proxmox-boot-tool kernel unpin: upgrade/test_major_upgrade_refusals::test_holds_and_pins_end_as_advised
execution/packages/selection.py:
  apt-cache policy: looks
execution/packages/space.py:
  apt autoremove: ../system/programs/test_bootable::test_the_advice_makes_room
execution/recovery/backups.py:
  ansible-playbook pve.mobility.offsite_restore:
    reports/test_advice_offsite_and_remote::test_a_guest_of_a_dead_node_comes_back_from_its_offsite_copy
  mv: reports/test_advice_data::test_a_guest_of_a_dead_node_is_restored
  pct restore: reports/test_advice_data::test_a_guest_of_a_dead_node_is_restored[ct]
  pvesr disable: reports/test_advice_data::test_a_guest_of_a_dead_node_is_restored
  qmrestore: reports/test_advice_data::test_a_guest_of_a_dead_node_is_restored[vm]
execution/recovery/details.py:
  zfs diff: sent
  zfs send: sent
execution/recovery/ha.py:
  ha-manager status: looks
execution/recovery/misplaced.py:
  ha-manager crm-command arm-ha: reports/test_advice_nodes::test_a_guest_without_disks_while_ha_is_disarmed
execution/recovery/proof.py:
  pvecm expected: sent
  pvecm status: looks
execution/recovery/retired.py:
  rm: reports/test_advice_nodes::test_all_that_names_a_retired_node
  sed: reports/test_advice_nodes::test_all_that_names_a_retired_node
execution/recovery/run.py:
  pvesr enable: reports/test_advice_data::test_a_job_that_an_abandoned_recovery_leaves_disabled
execution/recovery/viewpoint.py:
  pvecm status: looks
execution/remote/settle.py:
  pct set --lock: sent
  pvesm free: sent
  qm stop --skiplock: sent
  qm|pct unlock: ../unit/remote/test_moves::test_a_container_that_does_not_start_returns_by_itself_only_if_it_never_ran
  zfs destroy: sent
execution/remote/survey.py:
  pvecm updatecerts: like replication/test_error_fixes::test_the_printed_cure_ends_with_a_complete_copy
execution/status.py:
  ansible-playbook pve.mobility.…:
    drain/test_awx_jobs::test_one_job_empties_a_node_and_another_brings_the_guests_back
    recovery/test_misplaced_guests::test_the_command_that_status_prints_finishes_an_interrupted_run
execution/storage/in_progress.py:
  ha-manager set --state stopped: reports/test_advice_data::test_a_guest_that_ha_is_about_to_start
execution/storage/old_disks.py:
  qm|pct set --delete: reports/test_advice_data::test_the_source_of_a_moved_disk
execution/storage/orphans.py:
  qm|pct rescan --vmid: reports/test_advice_data::test_an_orphan_becomes_an_unused_disk
execution/storage/zfs_standard.py:
  zpool status: looks
execution/upgrade/canary.py:
  ansible-playbook pve.mobility.migrate: upgrade/test_canary::test_the_printed_command_works_and_later_windows_cope
execution/upgrade/staying.py:
  journalctl -u: looks
execution/upgrade/effect.py:
  systemctl restart: reports/test_advice_nodes::test_services_that_run_old_code
execution/upgrade/finish.py:
  ceph health: looks
  dpkg --audit: looks
  ha-manager crm-command node-maintenance: like reports/test_advice_guests::test_a_refused_move[maintenance]
  pveversion -v: looks
execution/upgrade/node.py:
  proxmox-boot-tool kernel pin: upgrade/test_major_upgrade_refusals::test_the_kernel_that_has_booted_is_pinned_as_advised
execution/upgrade/readiness.py:
  ha-manager crm-command node-maintenance: like reports/test_advice_nodes::test_a_node_that_is_in_maintenance_mode
planning/loans/kinds.py:
  ceph osd unset: reports/test_advice_nodes::test_noout_that_is_left_set
  ceph osd unset-group: upgrade/test_existing_faults::test_noout_that_cannot_be_cleared_is_named
  ha-manager crm-command node-maintenance: reports/test_advice_nodes::test_all_that_an_abandoned_upgrade_still_holds
  ha-manager rules set --delete: reports/test_advice_nodes::test_a_rule_that_an_abandoned_drain_leaves_disabled
  ha-manager set --state: reports/test_advice_nodes::test_a_guest_that_an_abandoned_recovery_has_taken_from_ha
  ha-manager status: looks
  pvesh set --crs: upgrade/test_ha_guests_that_stay::test_status_names_what_stays_borrowed_until_its_commands_have_run
  pvesr enable: like reports/test_advice_data::test_a_job_that_an_abandoned_recovery_leaves_disabled
  pvesr update --delete: storage/test_long_copies::test_status_names_the_rate_of_a_killed_task_with_a_command_that_works
  qm|pct set: reports/test_advice_nodes::test_all_that_an_abandoned_upgrade_still_holds
execution/recovery/parked.py:
  ha-manager status: looks
execution/upgrade/node_health.py:
  apt-get install: ../system/programs/test_bootable::test_the_advice_builds_the_modules_of_the_next_kernel
  dkms autoinstall: ../system/programs/test_bootable::test_the_advice_builds_the_modules_of_the_next_kernel
model/zfs/datasets.py:
  zfs release: recovery/test_datasets::test_the_plan_knows_what_would_fail_the_rollback
model/records/left_behind.py:
  ha-manager groupset --nofailback: recovery/test_ha_held_still::test_status_has_the_command_for_a_failback_that_stays_off
  ha-manager set --failback: recovery/test_ha_held_still::test_status_has_the_command_for_a_failback_that_stays_off
model/cluster/ceph.py:
  ceph -s: looks
  ceph health: looks
  systemctl status: looks
model/cluster/move_failure.py:
  dmsetup remove: checks/test_field_cases::test_an_old_mapping_of_lvm_is_named_and_removed
  pvecm updatecerts: checks/test_field_cases::test_a_damaged_key_of_root_is_named_and_replaced checks/test_field_cases::test_a_key_that_was_not_published
  pvesm free: checks/test_field_cases::test_the_cloud_init_volume_that_keeps_ha_from_bringing_a_vm_home
  qm disk move: checks/test_field_cases::test_a_plugin_that_only_works_on_the_command_line
model/records/recovery.py:
  ansible-playbook pve.mobility.recover_node: reports/test_advice_nodes::test_a_move_from_a_dead_node
    replication/test_protected_replicas::test_migrate_and_status_name_the_recovery_and_it_keeps_the_last_writes
model/moves/remote.py:
  pct destroy: reports/test_advice_offsite_and_remote::test_a_protected_copy_from_an_earlier_move_that_is_in_the_way[ct]
  pct set --protection: reports/test_advice_offsite_and_remote::test_a_protected_copy_from_an_earlier_move_that_is_in_the_way[ct]
  pct unlock: reports/test_advice_offsite_and_remote::test_a_protected_copy_from_an_earlier_move_that_is_in_the_way[ct]
  qm destroy: reports/test_advice_offsite_and_remote::test_a_protected_copy_from_an_earlier_move_that_is_in_the_way[vm]
  qm set --protection: reports/test_advice_offsite_and_remote::test_a_protected_copy_from_an_earlier_move_that_is_in_the_way[vm]
  qm stop: reports/test_advice_offsite_and_remote::test_an_incomplete_copy_that_somebody_has_unlocked
model/replication/replica_failure.py:
  ansible-playbook pve.mobility.replicate: replication/test_error_fixes::test_the_printed_cure_ends_with_a_complete_copy
  pvecm updatecerts: replication/test_error_fixes::test_the_printed_cure_ends_with_a_complete_copy
  zfs load-key: replication/test_error_fixes::test_the_printed_cure_ends_with_a_complete_copy
model/guests/start_command.py:
  ha-manager set --state disabled: reports/test_advice_guests::test_a_guest_that_is_down_at_the_end_of_a_run[error]
  ha-manager set --state started: reports/test_advice_guests::test_a_guest_that_is_down_at_the_end_of_a_run[error]
  qm resume: reports/test_advice_guests::test_a_guest_that_is_down_at_the_end_of_a_run[io-error]
  qm stop: reports/test_advice_guests::test_a_guest_that_is_down_at_the_end_of_a_run[panic]
  qm wait: reports/test_advice_guests::test_a_guest_that_is_down_at_the_end_of_a_run[panic-ha]
  qm|pct start:
    reports/test_advice_guests::test_a_guest_that_is_down_at_the_end_of_a_run[off]
    reports/test_advice_guests::test_a_guest_that_is_down_at_the_end_of_a_run[container]
  qm|pct unlock: reports/test_advice_guests::test_a_guest_that_is_down_at_the_end_of_a_run[locked]
model/zfs/streams.py:
  pkill -KILL: replication/test_error_fixes::test_the_printed_cure_ends_with_a_complete_copy
  pkill -f: replication/test_error_fixes::test_the_printed_cure_ends_with_a_complete_copy
  pvesm import: prose
  zfs recv: prose
  zfs send: prose
model/cluster/unknown.py:
  journalctl -u: looks
  pvesm status: looks
  systemctl status: looks
model/verdicts/unused.py:
  pvesm free: guards/test_unused_volumes::test_the_printed_command_deletes_a_real_leftover
planning/failover/drill.py:
  zfs clone: sent
  zfs list: sent
planning/offsite/jobs.py:
  pve-zsync sync: sent
planning/placement/verdict.py:
  pct list: looks
  qm list: looks
planning/recovery/leftovers.py:
  ceph auth del: reports/test_advice_nodes::test_all_that_names_a_retired_node
  ceph mon remove: reports/test_advice_nodes::test_all_that_names_a_retired_node
  ceph osd crush: reports/test_advice_nodes::test_all_that_names_a_retired_node
  ceph osd purge: reports/test_advice_nodes::test_all_that_names_a_retired_node
  ceph osd safe-to-destroy: reports/test_advice_nodes::test_all_that_names_a_retired_node
  ha-manager groupremove: reports/test_advice_nodes::test_all_that_names_a_retired_node[8.4]
  ha-manager groupset: reports/test_advice_nodes::test_all_that_names_a_retired_node[8.4]
  ha-manager rules remove: reports/test_advice_nodes::test_all_that_names_a_retired_node[9.2]
  ha-manager rules set: reports/test_advice_nodes::test_all_that_names_a_retired_node[9.2]
  pvecm delnode: reports/test_advice_nodes::test_all_that_names_a_retired_node
  pvecm qdevice remove: reports/test_advice_nodes::test_the_qdevice_of_a_retired_node_goes_after_it
  pvecm qdevice setup: reports/test_advice_nodes::test_two_nodes_that_remain_get_a_qdevice
  pvesh delete: reports/test_advice_nodes::test_all_that_names_a_retired_node
  pvesh set: reports/test_advice_nodes::test_all_that_names_a_retired_node
  pvesr delete: reports/test_advice_nodes::test_all_that_names_a_retired_node
  pveum acl delete: reports/test_advice_nodes::test_all_that_names_a_retired_node
  qm|pct …: prose
planning/recovery/plan.py:
  ha-manager remove: reports/test_advice_nodes::test_a_guest_that_a_disarmed_ha_cannot_recover
planning/replication/repair.py:
  zpool status: looks
planning/storage/storage_drain.py:
  qm|pct rescan --vmid: reports/test_advice_data::test_an_orphan_becomes_an_unused_disk
planning/storage/zfs_standard.py:
  zfs mount: looks
planning/storage/zfs_storage.py:
  zfs create: reports/test_advice_data::test_a_dataset_that_a_new_storage_lacks
  zpool status: looks
planning/upgrade/onboot.py:
  qm|pct unlock: reports/test_advice_nodes::test_a_backup_lock_that_keeps_a_guest_from_staying_off
planning/upgrade/software.py:
  apt-mark hold: prose
playbooks/replication_audit.yml:
  zpool status: looks
plugins/filter/next_kernel.py:
  proxmox-boot-tool kernel list: looks
plugins/plugin_utils/commands.py:
  ansible-playbook pve.mobility: reports/test_first_commands::test_a_pasted_command_reaches_the_same_cluster_and_has_no_secret
  ansible-playbook pve.mobility.rolling_upgrade: reports/test_first_commands::test_the_command_for_homing_can_be_pasted
plugins/plugin_utils/versions_file.py:
  ansible-playbook pve.mobility.rolling_upgrade: upgrade/test_versions::test_production_gets_what_staging_has_saved
work/record.py:
  pvesh delete --poolid: reports/test_advice_nodes::test_the_lock_of_a_run_that_was_killed_while_it_wrote_its_record
