# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A removal is judged by its own runs, and not by one that started before the job was marked."""

import pytest

from tests.helpers.by_token import fails, sh, succeeds
from tests.helpers.drift_case import exported
from tests.integration.drift.apply_case import applied
from tests.integration.layout import many
from tests.integration.own_folder import _own_folder

__all__ = ["_own_folder"]

pytestmark = pytest.mark.plain_cluster("disks")

GUEST = {"node": "pve1", "memory": "1G", "disk": "tank:1G"}
NO_ROUTE = {"task": "replicate", "phase": "prepare", "effect": {"fail": "no route to host"}}
TASKS = {"replication_job": {"state": "absent"}, "guest_layout": {"replicas": []}}


def job(lab):
    return lab.get("/nodes/pve1/replication/100-0/status")


def with_failing_run(targets=("pve2",), **fault):
    """Return a lab in which a run to pve2 has just started that will fail."""
    lab = many.cluster({100: GUEST | {"replicate": {name: {"schedule": "02:00"} for name in targets}}})
    lab.cluster.faults.add(NO_ROUTE | fault)
    lab.post("/nodes/pve1/replication/100-0/schedule_now")
    while "pid" not in job(lab):
        assert lab.now < 600
        lab.advance(0.1)
    return lab


def apply_without_pve2(lab):
    lab.advance(10)
    assert job(lab)["fail_count"] == 1
    wanted = exported(lab)
    wanted["replication_rules"][0]["replicas"] = ["pve1", "pve3"]
    return applied(lab, wanted)[0]


def is_removed(lab):
    targets = [row["target"] for row in lab.get("/cluster/replication")]
    return "pve2" not in targets and "vm-100" not in sh(lab, "pve2", "zfs list -H -o name")


@pytest.mark.parametrize("module", TASKS)
def test_a_run_that_fails_while_its_job_is_marked_does_not_fail_the_removal(module):
    lab = with_failing_run(count=1)
    succeeds(lab, module, guest="100", **TASKS[module])
    assert is_removed(lab)


@pytest.mark.parametrize("module", TASKS)
def test_a_removal_that_fails_itself_is_reported_within_minutes(module):
    lab = with_failing_run()
    began = lab.now
    assert "could not be removed" in fails(lab, module, guest="100", **TASKS[module])
    assert "start job removal" in str(lab.get("/nodes/pve1/replication/100-0/log"))
    assert lab.now - began < 150


def test_apply_waits_for_the_removal_of_a_job_that_has_failed():
    lab = with_failing_run(["pve2", "pve3"], count=1)
    result = apply_without_pve2(lab)
    assert result["done"], result["msg"]
    assert is_removed(lab)


def test_apply_reports_a_removal_that_fails_itself():
    lab = with_failing_run(["pve2", "pve3"])
    assert "The removal of the copy on pve2 failed" in apply_without_pve2(lab)["msg"]
    assert "start job removal" in str(lab.get("/nodes/pve1/replication/100-0/log"))


def test_a_target_that_dies_during_a_run_is_not_waited_for():
    lab = with_failing_run()
    lab.cluster.power_off(lab.cluster.nodes["pve2"])
    result = succeeds(lab, "replication_job", guest="100", state="absent", timeout=30)
    assert "Proxmox VE removes it when pve2 is back" in " ".join(result["warnings"])


def test_apply_names_the_cause_of_a_stuck_removal_without_waiting_for_another_attempt():
    lab = with_failing_run(["pve2", "pve3"])
    lab.delete("/cluster/replication/100-0")
    lab.advance(135)
    wanted = exported(lab)
    wanted["replication_rules"][0]["schedule"] = "03:00"
    result, _wrote = applied(lab, wanted, timeout=30)
    assert "The removal of the copy on pve2 failed: no route to host" in result["msg"]


def test_without_its_log_a_failing_removal_is_reported_after_the_next_attempt():
    lab = with_failing_run()
    lab.cluster.faults.add({"match": {"path": "replication/.*/log"}, "effect": {"status": 500, "reason": "no log"}})
    began = lab.now
    assert "could not be removed" in fails(lab, "replication_job", guest="100", state="absent")
    assert 60 < lab.now - began < 150
