# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``guest_layout`` and the jobs of the disks that it moves."""

import pytest

from tests.helpers.by_token import fails, sh, succeeds, task
from tests.helpers.wire import scratch
from tests.integration.storage.replicated_case import VM, assert_job_works, job, kill, start

WITH_SCRATCH_DISK = VM | {"disks": {"scsi0": "tank:4G", "scsi1": "ceph:4G,replicate=0"}}


@pytest.fixture(autouse=True)
def _controller():
    with scratch():
        yield


@pytest.mark.parametrize("module", ["guest_layout", "replication_job"])
def test_a_job_that_a_killed_run_has_paused_runs_again(module):
    lab, wish = start(), {"guest": "db", "storage": "fast"}
    kill(lab, lambda: task(lab, "guest_layout", **wish), lambda _verb, path: "move_d" in path and "disable" in job(lab))
    options = wish if module == "guest_layout" else {"guest": "db", "target": "pve2"}
    assert succeeds(lab, module, check=True, **options)["changed"]
    assert succeeds(lab, module, **options)["changed"]
    assert_job_works(lab)


def test_an_old_volume_counts_on_a_node_that_only_gets_its_job_later():
    lab = start()
    sh(lab, "pve3", "zfs create -s -V 1G fast/vm/vm-100-disk-1")
    assert "replica-no-base" in fails(lab, "guest_layout", guest="db", storage="fast", replicas=["pve2", "pve3"])
    succeeds(lab, "guest_layout", guest="db", storage="fast", replicas=["pve2"])


def test_a_disk_without_replication_is_judged_by_the_replicas_at_the_end():
    wish = {"guest": "db", "storage": "tank"}
    for lab in (start(WITH_SCRATCH_DISK), start(WITH_SCRATCH_DISK, replication={})):
        assert "accept=replica-skipped" in fails(lab, "guest_layout", replicas=["pve2"], **wish)
        succeeds(lab, "guest_layout", replicas=["pve2"], accept=["replica-skipped"], **wish)
    succeeds(start(WITH_SCRATCH_DISK), "guest_layout", replicas=[], **wish)


def test_a_job_that_a_later_step_removes_is_not_called_empty():
    result = succeeds(start(), "guest_layout", guest="db", storage="ceph", replicas=[])
    assert "no disk to replicate" not in str(result)
