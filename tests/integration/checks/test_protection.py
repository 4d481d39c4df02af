# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest is as well protected after a move as before, or the result says what it has lost."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    EVERYTHING,
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster
from tests.helpers.as_user import call, grant
from tests.helpers.by_token import task
from tests.helpers.inprocess import LabSession
from tests.helpers.recovery_case import alive, running
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected

VM = {"node": "pve1", "disk": "nas:2G"}
CT = {**VM, "type": "ct"}


@pytest.fixture(autouse=True)
def _own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


def backed_up_on(*nodes):
    jobs = {f"on-{node}": {"schedule": "21:00", "storage": "nas", "vmid": [100], "node": node} for node in nodes}
    return alive({100: VM, 101: VM}, backup_jobs=jobs, node_defaults={"release": "9.1", "upgrade": "9.2"})


def lost(outcome):
    return [(row["vmid"], row["what"]) for row in outcome.result["lost"]]


def left(lab):
    return [(row["guest"], row["id"]) for row in call(lab, "status_info", {}).result["left_behind"]]


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("migrate", {"guest": 100, "to": ["pve2", "pve3"]}),
        ("migrate", {"guests": "all", "to": ["pve2", "pve3"]}),
        ("drain", {"node": "pve1"}),
    ],
)
def test_a_move_keeps_the_backups_or_says_that_they_end(module, options):
    lab = backed_up_on("pve1", "pve3")
    assert lost(call(lab, module, options)) == left(lab) == []
    assert (100, "pve3") in running(lab)
    lab = backed_up_on("pve1")
    if module == "migrate":
        assert "accept=backup-lost" in call(lab, module, options).result["msg"]
        options = options | {"accept": ["backup-lost"]}
    assert lost(call(lab, module, options)) == [(100, "backup")]
    assert left(lab) == [(100, "backup-lost")]


def test_an_upgrade_brings_a_guest_back_to_its_backup_job_and_no_other():
    lab = backed_up_on("pve1")
    with connected(lab):
        Job(lab, nodes=["pve1"]).succeed()
    assert dict(running(lab))[100] == "pve1" != dict(running(lab))[101]


def test_offsite_copies_that_a_move_ends_are_reported_until_the_job_has_followed():
    lab = alive({100: VM})
    assert [call(lab, "offsite_note", {"guests": {"pve1": [100]}}).result["changed"] for _run in "12"] == [True, False]
    assert call(lab, "status_info", {}).result["lines"] == ["No work is in progress."]
    assert lost(call(lab, "drain", {"node": "pve1", "to": "pve2"})) == [(100, "offsite")]
    assert left(lab) == [(100, "offsite-lost")]
    call(lab, "offsite_note", {"guests": {"pve1": [], "pve2": [100]}})
    assert left(lab) == []


def left_off(*faults):
    start = {"task": "vzmigrate", "vmid": 200, "phase": "start", "effect": {"fail": "no such device"}, "count": 1}
    lab = alive({200: CT}, faults=[start, *faults])
    # This token cannot start the container again.
    failed = task(lab, "drain", node="pve1", to=["pve2"], features=["drain"])
    assert [row["what"] for row in failed["failure"]["lost"]] == ["running"]
    assert running(lab) == []
    lab.advance(20)
    return lab


def test_the_next_run_starts_a_guest_that_a_failed_move_has_left_off():
    lab = left_off()
    assert lost(call(lab, "drain", {"node": "pve1", "to": "pve2"})) == []
    assert running(lab) == [(200, "pve2")]


def test_a_guest_that_does_not_start_elsewhere_is_started_at_home():
    lab = left_off({"task": "vzstart", "effect": {"fail": "no such device"}, "count": 1})
    again = call(lab, "drain", {"node": "pve1", "to": "pve2"})
    assert again.failed and "pct start 200" in again.result["msg"]
    assert not call(lab, "drain", {"node": "pve1", "state": "returned"}).failed
    assert running(lab) == [(200, "pve1")]
    assert call(lab, "status_info", {}).result["work"] == []


def test_a_token_that_may_not_note_offsite_copies_gets_a_warning():
    lab = alive({100: VM})
    outcome = call(lab, "offsite_note", {"guests": {"pve1": [100]}}, grant(lab, [("/", "Sys.Audit")]))
    assert (outcome.failed, outcome.writes) == (False, [])
    assert "Pool.Allocate" in outcome.said


def audited(lab):
    session = LabSession(lab)
    findings = check_cluster(collect_snapshot(session, SnapshotParts(EVERYTHING | {"history"})), Options()).findings
    return [item.guest for item in findings if item.id == "offsite-lost"]


OFF_ZFS = {"guest": 100, "disk": "scsi0", "storage": "nas", "accept": ["offsite-lost"]}


def test_offsite_copies_that_a_moved_disk_ends_are_reported_until_they_work_again():
    lab = alive({100: {"node": "pve1", "disk": "tank:2G"}, 101: {"node": "pve1", "disk": "tank:2G"}})
    note = {"guests": {"pve1": [100, 101]}}
    call(lab, "offsite_note", note)
    lab.advance(5)
    assert (left(lab), audited(lab)) == ([], [])
    planned = call(lab, "drain_storage", {"storage": "tank", "targets": ["nas"]}, check=True)
    assert ["accept=offsite-lost" in row["why"] for row in planned.result["stays"]] == [True, True]
    assert not call(lab, "move_disk", OFF_ZFS).failed
    call(lab, "offsite_note", note)
    assert (left(lab), audited(lab)) == ([(100, "offsite-lost")], [100])
    assert [call(lab, "offsite_note", note | {"copied": True}).result["changed"] for _run in "12"] == [True, False]
    assert (left(lab), audited(lab)) == ([], [])


def test_a_run_for_another_guest_does_not_forget_a_moved_disk():
    lab = alive({100: {"node": "pve1", "disk": "tank:2G"}, 101: {"node": "pve1", "disk": "tank:2G"}})
    call(lab, "offsite_note", {"guests": {"pve1": [100]}})
    lab.advance(5)
    call(lab, "move_disk", OFF_ZFS)
    call(lab, "offsite_note", {"guests": {"pve1": [100, 101]}, "copied": True, "unchecked": [100]})
    assert (left(lab), audited(lab)) == ([(100, "offsite-lost")], [100])
