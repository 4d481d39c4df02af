# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The functions that prove or permit each step of ``tools/irreversible.py``, and the tests that are to hold them."""

BY_STEP = {
    "migrate": {
        "execution/changes.py": "refuse_blocking",
        "execution/node/cordon.py": "require_uncordoned require_in_service require_not_stopping",
    },
    "delete-old-cloudinit": {
        "execution/move/old_cloudinit.py": "free_old_cloudinit",
        "execution/snapshot/old_cloudinit.py": "is_disposable",
    },
    "cancel": {
        "execution/move/follow.py": "enforces_max_pause exceeds_max_pause has_endless_mirror",
        "execution/move/observe.py": "is_stalled_by_lost_target",
        "execution/move/outcome.py": "handle_timeout",
        "execution/storage/move_disk.py": "_handle_timeout",
    },
    "shut-down-pinned": {
        "execution/drain/stop.py": "plan_groups guests_to_stop _is_due budget_excess",
        "execution/power/reboot.py": "shutdown_command",
    },
    "shut-down-for-disk": {"execution/storage/shutdown.py": "plan_shutdown"},
    "delete-moved-disk": {
        "checks/disks.py": "check_other_volume_users",
        "execution/storage/prepare.py": "require_volumes_on_target",
    },
    "remove-storage": {"execution/storage/zfs_storage.py": "unlisted_nodes"},
    "remove-replica": {
        "execution/replication/decide.py": "refuse_last_copy",
        "planning/replication/replica_set.py": "proven usable missing_for_removal",
    },
    "discard-old-replica": {
        "planning/replication/repair.py": "_objections _objections_to_original _objections_to_pools _may_delete",
    },
    "restart": {
        "execution/node/restart.py": "require_no_guests require_no_guest_processes _require_nothing_hidden restart_node"
    },
    "install": {
        "execution/node/identity.py": "identify_node _read_fingerprints",
        "execution/packages/checklist.py": "checklist is_acceptance is_accepted _run_pve8to9",
        "execution/packages/major.py": "require_nine",
        "execution/packages/space.py": "require_space",
    },
    "remove-upgrade-pool": {"execution/upgrade/lock_pool.py": "unlock"},
    "fence": {"execution/recovery/proof.py": "require_fit_to_fence"},
    "lower-votes": {"execution/recovery/proof.py": "require_quorum reason_not_to_lower_votes"},
    "take-guest": {"execution/node/life.py": "sign_of_life", "execution/recovery/proof.py": "require_off"},
    "take-misplaced": {
        "execution/recovery/ha.py": "end_tasks why_in_use",
        "execution/recovery/misplaced.py": "reason_not_to_move",
        "planning/recovery/misplaced.py": (
            "choose_holder has_own_data may_have_own_data _is_surely_the_original _are_aligned _is_newest _has_run_last"
        ),
    },
    "kill-receiver": {
        "execution/recovery/receivers.py": "is_ours is_being_sent _kill_on",
        "model/zfs/streams.py": "has_sender",
    },
    "roll-back": {
        "planning/recovery/rollback.py": "obstacle copy_commands plan_rollback _can_take_the_rest",
        "planning/recovery/live_move.py": "end_of_move are_of_one_time",
    },
    "overwrite-old-disks": {
        "execution/recovery/old_disks.py": "require_current_disks set_old_disks_aside _require_space _require_pools"
    },
    "destroy-cloudinit": {"planning/recovery/old_disks.py": "plan_old_disk _is_disposable_cloudinit"},
    "destroy-drill-guest": {"execution/failover/drill_steps.py": "remove"},
    "destroy-import": {
        "execution/imports/existing.py": "may_be_used",
        "execution/imports/importing.py": "discard_vm remove_vm",
    },
    "switch-clusters": {
        "execution/remote/attempt.py": "took_over",
        "execution/remote/deletion.py": "why_target_may_be_replaced",
    },
    "remove-remains": {"execution/remote/settle.py": "_remove_remains"},
    "go-back": {"execution/remote/settle.py": "never_ran _return_to_source"},
    "delete-source": {
        "execution/remote/deletion.py": "reason_to_keep_source",
        "execution/remote/settle.py": "may_delete _delete_source",
    },
    "offsite-copy": {"planning/offsite/jobs.py": "_copy_conflict"},
    "offsite-replace": {"execution/offsite/restore_guest.py": "require_free_id lost_config require_dead"},
    "offsite-clean": {"execution/offsite/restore_guest.py": "require_free_names"},
    "revoke": {"execution/api_access.py": "usable_secret_file", "planning/access.py": "_is_replaced"},
}
BY_CONCERN = {
    "identity of guests": {
        "model/guests/identity.py": "compare_identities _known_and_equal _known_and_different",
        "execution/guest/debts.py": "why_void",
        "execution/offsite/restore_guest.py": "require_same_guest",
    },
    "volumes that are needed": {
        "model/verdicts/unused.py": "judge_source judge_entry judge_vmid _objections_of_others"
        " _objections_of_unread_nodes",
        "model/zfs/datasets.py": "linked_clones has_snapshot_of",
        "checks/sources.py": "check_source_users",
        "execution/volume_gate.py": "_ask",
        "execution/storage/old_disks.py": "require_sources_unneeded",
        "execution/replication/writes.py": "require_target_unused",
        "execution/replication/repair.py": "require_as_planned",
    },
    "snapshots of other tools": {
        "execution/volume_gate.py": (
            "snapshots_lost_with require_replica_snapshots_unneeded _snapshots_only_on_replica lacking_on_own_node"
        ),
        "execution/zfs/foreign_snapshots.py": "list_datasets _foreign_names _own_snapshots",
    },
    "shutdowns and starts": {
        "checks/rebalancing.py": "check_rebalancing_at_start _is_refused _nodes_ha_may_choose",
        "checks/restarts.py": "check_pending_changes",
        "checks/start_again.py": "check_start_on_own_node _remedy_if_certain _check_volume _check_mapping_entries",
        "execution/power/verdict.py": "judge",
        "execution/power/shutdown.py": "shut_down request_shutdown _stop_through_ha _why_failed _is_overdue was_killed",
    },
    "controller and gateway": {
        "checks/lifelines.py": "_check_lifelines",
        "model/verdicts/lifelines.py": "is_lifeline gateway_address",
    },
    "ISOs in use": {
        "execution/guest/discs.py": "take_out",
        "model/moves/discs.py": "discs_to_eject why_disc_stays drives_in_use _is_in_use _boot_disks_before",
    },
    "debts": {
        "model/verdicts/pending_undo.py": "why_setting_is_held with_return_nodes deferred_returns",
        "planning/drift/found.py": "why_unmovable",
    },
    "versions": {"execution/upgrade/versions.py": "note_installed require_offered"},
    "wholeness": {
        "execution/upgrade/node_health.py": "require_modules require_health_restored",
        "execution/node/health.py": "find_lost_parts",
    },
    "repair of placement": {"planning/placement/repair.py": "_is_possible _need"},
    "apply": {
        "execution/drift/apply.py": "_confirm_steps",
        "execution/drift/consent.py": (
            "judge_steps refuse_empty_rules why_id_is_needed require_reviewed has_destructive_step"
        ),
        "execution/drift/departure.py": "require_as_planned",
        "execution/drift/disks.py": "remove_storage_id",
        "execution/drift/identity.py": "is_rehearsal require_own_cluster",
        "execution/drift/plan.py": "plan_id",
        "execution/drift/replicas.py": "why_plan_is_outdated _objection_to_removal",
    },
    "encryption": {
        "checks/disks.py": "check_disk_encryption",
        "checks/encryption.py": "check_move_encryption check_replica_encryption _encryption_before_and_after",
        "execution/zfs/encryption.py": "is_encrypted",
    },
    "lost storages and replicas": {
        "checks/replica_loss.py": "check_last_copy",
        "checks/storage_loss.py": "check_last_copies check_storage_references check_lost_permissions",
        "planning/replication/replica_set.py": "objections_to_removal",
    },
    "filtered lists": {"execution/visibility.py": "require_pools_visible _pools_in require_storage_visible"},
    "HA rules": {
        "checks/ha_rules.py": "conflict check_rule_type check_one_node_rule_each check_rule_sizes"
        " check_together_and_apart"
        " check_equal_priorities"
        " check_one_node_rule_together check_room_to_stay_apart",
    },
    "tasks": {"api/task_list.py": "good bad since after succeeded not_failed"},
    "closing look": {
        "model/verdicts/final_state.py": "_classify_end _external_halt_reason _is_moving",
        "planning/placement/verdict.py": (
            "drain_verdict _ended_moves _left_guests _fatal_ends _closing_warnings _is_empty _result_rows"
            " _why_backup_may_start"
        ),
        "execution/guest/halted.py": "halted_by halted_by_backups _backup_log_shows_halt",
        "execution/guest/paused.py": "noted_as_running _nobody_has_paused",
    },
}
"""Guards of several steps, or of what a result says."""
_GROUPS = (*BY_STEP.values(), *BY_CONCERN.values())
GUARDS = {file: " ".join(other[file] for other in _GROUPS if file in other) for files in _GROUPS for file in files}
TESTS = (
    "tests/unit/guards",
    "tests/unit/checks/test_shutdowns.py",
    "tests/unit/replication/test_replica_set.py",
    "tests/unit/api/test_task_list.py",
    "tests/integration/checks/test_old_cloudinit.py",
    "tests/integration/guards/test_irreversible_steps.py",
    "tests/integration/guards/test_irreversible_apply_steps.py",
)
"""A guard deserves a quick test of its own, in which nothing else can make the same objection."""
