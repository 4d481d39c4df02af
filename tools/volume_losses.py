# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each request and printed command that can destroy or overwrite a volume, with the gate that it passes.

``tests/lint/test_volume_losses.py`` fails for a place with such a sign that has no row, and for a gate that does not
lead to a verdict of ``model/verdicts/unused.py``. docs/proxmox-ve.md §3.4 says what Proxmox VE deletes on each request.

ZFS destroys the snapshots of other tools with a dataset. They are counted for migrations, disk moves, old disks,
removed replicas and the sources of moves to another cluster. Drills and imports only delete what they have created, and
a repair only the replicas that ``discard`` names.
"""

from __future__ import annotations

SIGNS = ("DELETE", "delete=", "destroy", "migrate", "replicate", "rollback")
"""The signs of ``step_search.py`` that can cost a volume."""

GATED = {
    "checks/volumes.py:check_volume_users": (
        "execution/move/start.py:send_migration",
        "execution/move/start.py:ask_ha_manager",
    ),
    "execution/storage/mover.py:_request_copy": ("execution/storage/mover.py:disk_move_parameters",),
    "execution/storage/old_disks.py:old_disk_rows": ("execution/storage/old_disks.py:old_disk_rows",),
    "execution/replication/writes.py:write_job_change": (
        "execution/replication/writes.py:_send",
        "execution/replication/writes.py:_job_parameters",
    ),
    "execution/replication/repair.py:clear_old_volumes": ("planning/replication/repair.py:commands",),
    "execution/recovery/takeover.py:may_take_over": ("planning/recovery/rollback.py:rollback_commands",),
    "execution/recovery/old_disks.py:set_old_disks_aside": ("planning/recovery/old_disks.py:plan_old_disk",),
    "execution/recovery/old_disks.py:_advice_to_free_space": ("model/zfs/datasets.py:unpin_commands",),
    "execution/move/old_cloudinit.py:free_old_cloudinit": ("execution/move/old_cloudinit.py:free_old_cloudinit",),
    "execution/failover/drill_steps.py:remove": ("execution/failover/drill_steps.py:remove",),
    "execution/imports/importing.py:remove_vm": ("execution/imports/importing.py:remove_vm",),
    "execution/remote/settle.py:may_delete": (
        "execution/remote/settle.py:_delete_source",
        "execution/remote/settle.py:may_delete",
        "model/moves/remote.py:removal",
    ),
    "checks/left_behind.py:_kept_dataset_finding": ("checks/left_behind.py:_kept_dataset_finding",),
    "model/verdicts/strays.py:judge_disks": ("model/verdicts/unused.py:delete_command",),
}
"""The places, by the function that asks for the verdict before them."""

SPARED = {
    "It only hastens a run of an enabled job, whose creation has passed the gate": (
        "execution/replication/writes.py:run_soon",
        "execution/failover/drill_replication.py:_run_job_now",
    ),
    "The volumes were made by this work, and their guest has never run": (
        "execution/remote/settle.py:_remove_remains",
        "execution/remote/settle.py:_return_to_source",
        "execution/offsite/restore_guest.py:create",
        "execution/offsite/restore_guest.py:remove_created",
        "execution/offsite/restore.py:attempt",
    ),
    "The volumes are on the offsite server, where no guest runs. Their snapshots are compared instead": (
        "execution/offsite/jobs.py:_commands",
        "planning/offsite/jobs.py:line",
    ),
    "The operator is told to find out first which of two copies in two clusters is current": (
        "checks/remote.py:_check_copies_and_vmid",
        "checks/remote.py:judge_guest",
    ),
    "It deletes a cloud-init drive, which is generated, or snapshots of a job or a move that is over": (
        "model/cluster/move_failure.py:explain_move",
        "checks/zfs.py:_check_removed_job_snapshots",
        "execution/remote/settle.py:_run_or_suggest",
    ),
    "The configuration is moved away first, so that the restore finds no disk to delete": (
        "execution/recovery/backups.py:_restore_command",
    ),
    "It only recognizes commands in a message": ("plugin_utils/terminal/columns.py:_PROGRAM",),
    "The source is kept": ("execution/remote/mover.py:_start",),
    "It only names options for move_disk, or sends what is listed where it is decided": (
        "planning/storage/zfs_standard.py:_plan_disk_moves",
        "api/session.py:delete",
    ),
    "It reads, or removes a setting, a task or a record": (
        "api/tasks.py:cancel",
        "planning/loans/kinds.py:option_parameters",
        "execution/loans/failback.py:switch_failback",
        "execution/datacenter/cluster_options.py:_write",
        "execution/drift/ha_placement.py:_write_ha_rule",
        "execution/loans/ha_rules.py:switch_rule",
        "execution/move/prepare.py:read_precondition",
        "execution/recovery/ha.py:end_tasks",
        "execution/remote/backup_jobs.py:end_exclusion",
        "execution/remote/belongings.py:_leave_ha",
        "execution/remote/belongings.py:_leave_pool",
        "execution/replication/ha_rules.py:_write_groups",
        "execution/replication/ha_rules.py:delete_interim_group",
        "execution/replication/ha_rules.py:_try_to_put_in",
        "execution/replication/ha_rules.py:_try_to_take_out",
        "execution/storage/zfs_storage.py:_write",
        "execution/upgrade/lock_pool.py:unlock",
        "model/guests/guest_config.py:with_pending_changes",
        "planning/access.py:_acl_step",
        "planning/access.py:plan_access",
        "planning/recovery/leftovers.py:_remove_node_command",
        "planning/recovery/leftovers.py:references_to_node",
        "work/record.py:problems",
        "execution/move/outcome.py:_advise_after_hang",
        "work/stores.py:delete",
    ),
}
"""The places that need no verdict, by the reason."""
