# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that cannot be undone. ``python -m tools.irreversible`` writes them into the page on security.

A place is ``FILE:FUNCTION SIGN...``, as ``step_search.py`` finds it. ``tests/lint/test_irreversible_steps.py`` fails
for one that is not listed here, and ``tests/integration/guards/test_irreversible_steps.py``
takes the proof of each row away.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable
from dataclasses import dataclass

from tools.area import CHECKOUT
from tools.contents import INTERNAL
from tools.privileges import table

PAGE = CHECKOUT / "docs" / "docsite" / "rst" / "security.rst"


@dataclass(frozen=True, kw_only=True)
class Step:
    """:ivar by: the modules that take it. :ivar proof: what is read just before."""

    what: str
    by: str
    proof: str
    places: tuple[str, ...]


STEPS = {
    "migrate": Step(
        what="Migrate a guest. That restarts a container, or a VM with ``mode: restart``, and Proxmox VE"
        " deletes the local disks on the source",
        by="migrate drain upgrade_step recover_node remote_migrate apply",
        proof="No check blocks it, unless you accept its finding or skip the checks. No other guest of the node"
        " uses its local disks. A cross-cluster migration keeps its source.",
        places=(
            "execution/move/start.py:send_migration migrate",
            "execution/move/start.py:ask_ha_manager migrate",
            "execution/remote/mover.py:_start migrate",
        ),
    ),
    "delete-old-cloudinit": Step(
        what="Delete a VM's old cloud-init volume on its target",
        by="migrate drain upgrade_step guest_layout apply",
        proof="It has at most 16 MiB, and no guest, migration, recovery or visible snapshot keeps it.",
        places=("execution/move/old_cloudinit.py:free_old_cloudinit DELETE",),
    ),
    "cancel": Step(
        what="Cancel a migration or a disk move",
        by="migrate drain upgrade_step move_disk apply node_maintenance",
        proof="It exceeds ``max_pause``, or its timeout with ``on_timeout: cancel``, or it hangs because its target is"
        " offline or takes no data, or it is live and its disks do not catch up, or other guests have died of such"
        " migrations. ``follow`` cancels nothing, and only the run that started a disk move cancels it.",
        places=(
            "execution/move/follow.py:_cancel cancel",
            "execution/move/outcome.py:_cancel_and_wait cancel",
            "execution/storage/move_disk.py:_cancel cancel",
        ),
    ),
    "shut-down-pinned": Step(
        what="Shut down a guest that stays on its node",
        by="drain upgrade_step",
        proof="You have named it in ``stay``, or it cannot migrate and you have set ``pinned`` to ``stop`` or ``auto``."
        " The guest still runs there, and ``max_down`` allows it now. Its start is"
        " recorded first. Only a VM that is stranded by a failed migration is stopped hard.",
        places=("execution/power/reboot.py:shutdown_command stop",),
    ),
    "shut-down-for-disk": Step(
        what="Shut down a guest to move its disks, or for a restart migration",
        by="move_disk drain_storage apply migrate drain upgrade_step",
        proof="You have set ``allow_stop`` or chosen the restart, it is needed, and no check blocks it.",
        places=("execution/power/shutdown.py:request_shutdown stop",),
    ),
    "delete-moved-disk": Step(
        what="Delete the source of a moved disk (``delete``, and when a storage is drained)",
        by="move_disk drain_storage apply",
        proof="The volume is the guest's own, and no snapshot, linked clone, other disk or other guest uses it."
        " Proxmox VE deletes it after the copy, and only if the configuration is still the one that was checked.",
        places=("execution/storage/mover.py:disk_move_parameters delete=",),
    ),
    "remove-storage": Step(
        what="Remove a storage from the cluster or from nodes. Its data stays",
        by="zfs_storage apply",
        proof="Each node that loses it has listed its volumes, and no guest needs one. For ``apply``, the file has"
        " ``state: absent`` or another ID of the dataset, and no setting names the ID.",
        places=("execution/storage/zfs_storage.py:_write DELETE delete=",),
    ),
    "remove-replica": Step(
        what="Remove a replication job with its copy (``cleanup``)",
        by="replication_job replication_policy recover_node remote_migrate apply",
        proof="If replicas remain declared, one of them has all disks, and its job works."
        " No job that a recovery holds is removed by a"
        " declaration, and not the last copy in reach of a guest whose node is offline. A cross-cluster migration"
        " records the jobs first. No guest on the target uses the copy.",
        places=("execution/replication/writes.py:_send DELETE",),
    ),
    "discard-old-replica": Step(
        what="Destroy a volume on which a replication job fails (``repair`` with ``discard``)",
        by="replication_job replication_policy",
        proof="You have named its guest. The original exists, its key is loaded, its pool has no data errors, and the"
        " guest is unlocked and still on its node. No guest uses the volume, and it has no hold or clone.",
        places=("planning/replication/repair.py:commands destroy",),
    ),
    "restart": Step(
        what="Reboot a node",
        by="node_restart upgrade_step",
        proof="No guest runs there, by the API and by the processes of the node, except those that the node shuts down"
        " first because of ``pinned`` or ``stay``. Without a shell, the account must not have a"
        " ``NoAccess`` that it can read.",
        places=(
            "execution/node/restart.py:restart_node restart",
            "execution/node/restart.py:COMMAND restart",
            "execution/power/reboot.py:_reboot restart",
        ),
    ),
    "install": Step(
        what="Install updates, and with ``major`` switch the package sources",
        by="node_packages upgrade_step",
        proof="The host has the name and the certificate of that node, apt has simulated the upgrade, and it fits. With"
        " ``major``, ``pve8to9`` reports no failure that you have not accepted.",
        places=("execution/packages/job.py:_SCRIPT install", "execution/packages/major.py:_replace_files rm"),
    ),
    "remove-upgrade-pool": Step(
        what="Delete the pool that marks an upgrade",
        by="upgrade_step",
        proof="Its comment is that of an upgrade. Proxmox VE only deletes empty pools.",
        places=("execution/upgrade/lock_pool.py:unlock DELETE",),
    ),
    "fence": Step(
        what="Cut the power of a node, with your tasks in ``fence``",
        by="recover_node offsite_restore",
        proof="Another node sees it offline, and the recovery or restore has been checked and can follow. A node that"
        " has a quorum is never fenced on the word of one that has none.",
        places=("playbooks/tasks/fence.yml fence",),
    ),
    "lower-votes": Step(
        what="Lower the expected votes",
        by="recover_node",
        proof="You have set ``lower_expected_votes``, all missing nodes are in ``powered_off`` and show no sign of"
        " life, corosync runs, and no QDevice can vote for the other side.",
        places=("execution/recovery/proof.py:require_quorum votes",),
    ),
    "take-guest": Step(
        what="Take a guest from a dead node and start it. That removes a stale lock, and the process that a broken"
        " migration has left",
        by="recover_node",
        proof="The node is in ``powered_off`` or was fenced, answers neither ping nor SSH, and has not joined again. A"
        " copy that is far too old has to be accepted for each guest.",
        places=(
            "execution/recovery/rescue.py:_move_to_target stop unlock",
            "execution/recovery/takeover.py:takeover_command rm unlock",
            "execution/recovery/starts.py:_give_back rm",
        ),
    ),
    "take-misplaced": Step(
        what="Take a guest from a node that lacks its disks, and cancel the start that waits for them",
        by="recover_node",
        proof="The node's shell shows that a disk is missing, and its other disks there have no data of their own. The"
        " guest is off and unlocked, and HA has let go of it. It goes to disks that are shown to be its newest, or you"
        " accept a copy.",
        places=(
            "execution/recovery/ha.py:end_tasks DELETE",
            "execution/recovery/misplaced.py:move_back_to_dead_node rm",
        ),
    ),
    "kill-receiver": Step(
        what="Kill a process that waits for a replication stream",
        by="recover_node",
        proof="The guest's node is the dead one, or has no process that sends this stream. The process IDs are read"
        " again.",
        places=("execution/recovery/receivers.py:_kill_on kill",),
    ),
    "roll-back": Step(
        what="Roll a replica back to the last snapshot that all disks of its guest have",
        by="recover_node",
        proof="ZFS reports no newer data, or that has been copied to a kept dataset, or you have set ``discard``. The"
        " guest still belongs to the dead node.",
        places=("planning/recovery/rollback.py:rollback_commands rollback",),
    ),
    "overwrite-old-disks": Step(
        what="Let replication overwrite the old disks on a node that has returned",
        by="recover_node",
        proof="The disk has a snapshot in common with the live one, by GUID, and has no newer data, or you have set"
        " ``discard``. Any other disk is renamed and kept. The guest's node has all its disks.",
        places=("execution/replication/writes.py:_job_parameters delete=",),
    ),
    "destroy-cloudinit": Step(
        what="Destroy an old cloud-init drive",
        by="recover_node",
        proof="It has that name, holds no more data than such a drive, and has no hold or clone.",
        places=("planning/recovery/old_disks.py:plan_old_disk destroy",),
    ),
    "destroy-drill-guest": Step(
        what="Stop and destroy the temporary guest of a drill",
        by="failover_drill",
        proof="Its notes have the mark that a drill writes for this ID.",
        places=("execution/failover/drill_steps.py:remove stop DELETE delete=",),
    ),
    "destroy-import": Step(
        what="Destroy the VM of an import that has failed or is outdated",
        by="import_vm import_wave",
        proof="Its notes name this source and call it incomplete. It has no disk, or only those of the import and no"
        " task has started it.",
        places=("execution/imports/importing.py:remove_vm DELETE delete=",),
    ),
    "switch-clusters": Step(
        what="After a cross-cluster migration, stop the frozen source, and unlock and start the current copy",
        by="remote_migrate",
        proof="The task logs show whether the guest was handed over, and nobody has unlocked or started the other"
        " copy.",
        places=(
            "execution/remote/settle.py:_complete stop unlock",
            "execution/remote/settle.py:_unlock_and_start stop unlock",
        ),
    ),
    "remove-remains": Step(
        what="Destroy the incomplete copy in another cluster, with its volumes, its task and the snapshot it was sent"
        " from",
        by="remote_migrate",
        proof="It was not handed over, it is still locked and unchanged, and no later task has used its ID. Volumes"
        " must be named in the log of this migration.",
        places=("execution/remote/settle.py:_remove_remains cancel destroy",),
    ),
    "go-back": Step(
        what="Destroy a container in another cluster that does not start, and return to its source",
        by="remote_migrate",
        proof="This run has followed its migration, the start was refused, and no task has started it since.",
        places=("execution/remote/settle.py:_return_to_source destroy",),
    ),
    "delete-source": Step(
        what="Destroy the source of a cross-cluster migration (``delete``)",
        by="remote_migrate",
        proof="The task log shows that each of its disks was copied. It is still locked, not protected, and was not"
        " used since. The guest in the target was not restored or replaced.",
        places=(
            "execution/remote/settle.py:_delete_source destroy",
            "model/moves/remote.py:removal stop unlock destroy",
        ),
    ),
    "offsite-copy": Step(
        what="Install pve-zsync, and let it overwrite datasets and prune snapshots on the offsite server",
        by="offsite_jobs",
        proof="The dataset there does not exist, or its newest snapshot is one of this disk, by GUID. Otherwise the job"
        " is not created, or is disabled. Cron does not repeat this check.",
        places=(
            "execution/offsite/jobs.py:_commands rollback",
            "planning/offsite/jobs.py:line rollback",
            "roles/offsite_copies/tasks/connect.yml install",
        ),
    ),
    "offsite-replace": Step(
        what="Replace a guest of a dead node by its offsite copy. The old configuration is kept",
        by="offsite_restore",
        proof="The cluster has a quorum, HA does not manage the guest, and its node is in ``powered_off`` or was"
        " fenced, and shows no sign of life. That is read again after the copy.",
        places=("execution/offsite/restore_guest.py:_write_config rm",),
    ),
    "offsite-clean": Step(
        what="Destroy the datasets of a restore that has failed",
        by="offsite_restore",
        proof="This run has restored them, or they are called ``restoring-…`` and lack the snapshot of the copy. A"
        " volume with the name of a disk is never replaced.",
        places=(
            "execution/offsite/restore_guest.py:create destroy",
            "execution/offsite/restore_guest.py:remove_created destroy",
        ),
    ),
    "revoke": Step(
        what="Remove a token (``renew``, ``state: absent``), permissions and roles",
        by="api_access",
        proof="The file for a new secret can be written. Permissions that others have given are only removed with"
        " ``exclusive``, or with their token.",
        places=("planning/access.py:plan_access DELETE", "planning/access.py:_acl_step delete="),
    ),
}

HARMLESS = {
    "The transport of steps that are listed where they are decided": (
        "api/session.py:delete DELETE",
        "api/tasks.py:cancel DELETE",
    ),
    "A command in a message, which is not run": (
        "api/errors.py:_error_of_busy_cluster unlock",
        "checks/condition.py:stranded_finding stop",
        "checks/ha.py:stuck_manager_finding unlock",
        "checks/left_behind.py:_kept_dataset_finding destroy",
        "checks/zfs.py:_check_removed_job_snapshots destroy",
        "checks/locks.py:stale_lock_remedy unlock",
        "checks/nodes.py:UNREPORTED restart",
        "checks/releases.py:_UPDATE install",
        "plugin_utils/terminal/columns.py:_PROGRAM destroy",
        "execution/packages/boot_loader.py:require_boot_loader install",
        "execution/packages/checklist.py:REMOVE_SYSTEMD_BOOT install",
        "execution/packages/obstacles.py:missing_modules install",
        "execution/upgrade/node_health.py:require_modules install",
        "checks/remote.py:_check_copies_and_vmid destroy",
        "checks/remote.py:judge_guest destroy",
        "execution/imports/importing.py:_locked_error unlock",
        "execution/move/outcome.py:_advise_after_hang DELETE unlock",
        "execution/offsite/restore.py:attempt destroy",
        "execution/power/reboot.py:command_to_stop stop",
        "execution/recovery/backups.py:_restore_command destroy rm",
        "execution/recovery/retired.py:_leftover_files rm",
        "execution/remote/settle.py:_run_or_suggest destroy",
        "execution/remote/settle.py:_return_to_source unlock",
        "execution/remote/settle.py:may_delete destroy",
        "execution/packages/apt.py:CHECK_SOURCES install",
        "execution/packages/selection.py:verify install",
        "execution/storage/old_disks.py:old_disk_rows destroy",
        "execution/upgrade/effect.py:old_services restart",
        "model/zfs/datasets.py:unpin_commands destroy",
        "model/cluster/move_failure.py:explain_move destroy",
        "model/cluster/move_failure.py:new_root_key_command rm",
        "execution/node/quorum.py:quorum_losses votes",
        "model/guests/start_command.py:start_command stop unlock",
        "model/zfs/streams.py:kill_receiver_command kill",
        "model/verdicts/unused.py:delete_command destroy",
        "planning/recovery/leftovers.py:_membership_steps votes",
        "planning/recovery/leftovers.py:_remove_node_command DELETE",
        "planning/recovery/leftovers.py:references_to_node DELETE destroy",
        "planning/storage/zfs_standard.py:_plan_disk_moves delete=",
        "planning/upgrade/onboot.py:with_onboot unlock",
        "work/record.py:problems DELETE",
    ),
    "Our own transient unit of systemd, which has no data": (
        "execution/power/reboot.py:start_step stop",
        "execution/power/reboot.py:forget_step stop",
    ),
    "A setting that the diff shows or the record keeps, so that it can be set again": (
        "execution/datacenter/cluster_options.py:_write delete=",
        "execution/drift/ha_placement.py:_write_ha_rule delete=",
        "execution/loans/ha_rules.py:switch_rule delete=",
        "execution/offsite/jobs.py:_commands destroy",
        "execution/remote/backup_jobs.py:end_exclusion delete=",
        "execution/remote/belongings.py:_leave_ha DELETE",
        "execution/remote/belongings.py:_leave_pool delete=",
        "execution/replication/ha_rules.py:_write_groups delete=",
        "execution/replication/ha_rules.py:delete_interim_group DELETE",
        "execution/replication/ha_rules.py:_try_to_put_in delete=",
        "execution/replication/ha_rules.py:_try_to_take_out DELETE",
        "execution/replication/writes.py:_send delete=",
        "planning/loans/kinds.py:option_parameters delete= unlock",
        "execution/loans/failback.py:switch_failback delete=",
        "execution/packages/major.py:switch rm",
    ),
    "A run of a replication job that would follow anyway": (
        "execution/failover/drill_replication.py:_run_job_now replicate",
        "execution/replication/writes.py:run_soon replicate",
    ),
    "Our own files, records and process": (
        "execution/api_access.py:_carry_out rm",
        "plugin_utils/background.py:_watch kill",
        "plugin_utils/background.py:write rm",
        "work/trace_file.py:_write_trace_file rm",
        "execution/packages/apt.py:preferring rm",
        "execution/packages/checked.py:remove_mark rm",
        "execution/packages/job.py:_SCRIPT rm",
        "execution/packages/job.py:begin rm",
        "execution/packages/job.py:forget rm",
        "execution/packages/major.py:apt_with_sources_of_nine rm",
        "inputs/files.py:replace_file rm",
        "plugin_utils/terminal/printer.py:interruptible kill",
        "work/claims.py:add_replicas rm",
        "work/claims.py:drop rm",
        "work/claims.py:of_others rm",
        "work/stores.py:delete DELETE rm",
    ),
    "A question, a simulation, a download, or the signal 0": (
        "execution/move/prepare.py:read_precondition migrate",
        "execution/packages/apt.py:download install",
        "execution/packages/apt.py:pending install",
        "execution/packages/apt.py:upgradable install",
        "model/guests/guest_config.py:with_pending_changes delete=",
        "work/owner.py:_is_gone kill",
    ),
}
"""What only looks like such a step, by the reason."""


def listed() -> list[str]:
    """Return the places of both tables, with one sign each."""
    groups: Iterable[tuple[str, ...]] = (*(step.places for step in STEPS.values()), *HARMLESS.values())
    places = [place.split() for group in groups for place in group]
    return [f"{where} {sign}" for where, *signs in places for sign in signs]


def _listed(module: str) -> str:
    """Return the name of a module as the table shows it."""
    source = (CHECKOUT / "plugins" / "modules" / f"{module}.py").read_text(encoding="utf-8")
    return f"``{module}`` (internal)" if f"short_description: {INTERNAL}" in source else f"``{module}``"


def page() -> str:
    """Return the text that the page must have."""
    rows = [(step.what, ", ".join(map(_listed, step.by.split())), step.proof) for step in STEPS.values()]
    section = re.compile(r"security\.irreversible:\n.*?(\.\. list-table::\n.*?\n\n)(?=\S)", re.DOTALL)
    text = PAGE.read_text(encoding="utf-8")
    found = section.search(text)
    assert found, f"{PAGE}: the section with the table of steps is missing"
    lines = table(("Step", "Modules", "Only if"), rows)
    return text[: found.start(1)] + "\n".join(lines) + "\n" + text[found.end(1) :]


def main() -> int:
    PAGE.write_text(page(), encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
