# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The functions that prove or permit a step of ``tools/irreversible.py``, and the tests that are to hold them."""

GUARDS = {
    "execution/drain/stop.py": "_budget_excess",
    "execution/failover/drill_steps.py": "remove",
    "execution/imports/importing.py": "_discard _remove",
    "execution/node/life.py": "sign_of_life",
    "execution/node/restart.py": "require_no_guests require_no_processes _require_nothing_hidden restart",
    "execution/offsite/restore_guest.py": "require_free_id lost_config _require_dead require_free_names",
    "execution/recovery/old_disks.py": "make_way _require_space _require_pools",
    "execution/recovery/proof.py": "require_off require_quorum _obstacle require_fit_to_fence",
    "execution/recovery/receivers.py": "_is_ours _has_sender _end_on",
    "execution/remote/deletion.py": "objection replacement",
    "execution/remote/settle.py": "may_delete _delete_source _never_ran _go_back _remove_remains",
    "execution/replication/job.py": "_refuse_last_copy",
    "execution/storage/prepare.py": "_same_volumes _power",
    "execution/storage/zfs_storage.py": "_unseen",
    "execution/upgrade/lock_pool.py": "unlock",
    "model/streams.py": "is_fed",
    "planning/offsite/jobs.py": "_obstacle",
    "planning/recovery/old_disks.py": "set_aside _only_generated",
    "planning/recovery/set_back.py": "obstacle copy_commands set_back _can_take_the_rest",
    "planning/replication/replica_set.py": "usable missing_for_removal",
}
TESTS = ("tests/unit/guards", "tests/unit/replication/test_replica_set.py")
"""A guard deserves a quick test of its own, in which nothing else can make the same objection."""
