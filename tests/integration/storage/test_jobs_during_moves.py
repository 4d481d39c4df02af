# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No disk move breaks a replication job, and a job that was paused for one runs again."""

import itertools
from functools import partial
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from pve_lab.guests.replication.jobs import jobs
from tests.helpers.by_token import sh, succeeds, task
from tests.helpers.drift_case import exported
from tests.helpers.wire import scratch
from tests.integration.drift.apply_case import applied
from tests.integration.layout import many
from tests.integration.storage.replicated_case import (
    BLIND,
    CONTAINER,
    ONLY_JOBS,
    VM,
    WITHOUT_JOBS,
    WITHOUT_POOL,
    assert_job_works,
    config,
    job,
    kill,
    move,
    moves,
    start,
    watch,
)

PAUSED_UNDER_HA = VM | {"ha": True, "disks": {"scsi0": "tank:100G", "scsi1": "tank:2G"}}
"""Its second move is too short to wait for a copy before it."""


@pytest.fixture(autouse=True)
def _controller(monkeypatch):
    with scratch():
        monkeypatch.setenv("PVE_MOBILITY_RECORD", "cluster")
        yield


def is_paused(lab):
    return jobs(lab.cluster)["100-0"].disabled


def left_behind(lab):
    return [f"{row['message']}; {row['remedy']}" for row in succeeds(lab, "status_info")["left_behind"]]


def killed_between_the_disks(guest=VM, **more):
    lab = start(guest, **more)
    kill(lab, lambda: move(lab), lambda _method, path: path.endswith("/move_disk") and is_paused(lab))
    return lab


def test_by_hand_a_run_between_two_moves_breaks_the_job():
    lab = start()
    for disk in ("scsi0", "scsi1"):
        lab.post("/nodes/pve1/qemu/100/move_disk", {"disk": disk, "storage": "fast", "delete": 1})
        while not config(lab)[disk].startswith("fast:"):
            lab.advance(5)
        lab.advance(65)
    lab.advance(1800)
    assert "No common base snapshot" in job(lab)["error"]


@pytest.mark.main_path
@pytest.mark.parametrize(
    "user",
    [{}, WITHOUT_POOL, ONLY_JOBS, WITHOUT_JOBS, BLIND],
    ids=["root", "no pool", "no Sys.Audit", "no VM.Replicate", "least"],
)
def test_the_job_survives_its_schedule(user):
    lab = start()
    moves(lab, **user)
    assert not is_paused(lab)
    assert left_behind(lab) == []
    assert_job_works(lab)


def test_the_least_token_that_may_pause_a_job_does_so_and_enables_it_again():
    lab = start()
    paused = watch(lab, lambda: is_paused(lab))
    assert moves(lab, **ONLY_JOBS)["warnings"] == []
    assert any(paused) and not is_paused(lab)


@pytest.mark.parametrize(("user", "is_local"), [(WITHOUT_POOL, True), ({}, False)])
def test_a_pause_that_only_this_machine_knows_is_announced(monkeypatch, user, is_local):
    lines = []
    monkeypatch.setattr(SILENT, "say", lambda text, _colour=None: lines.append(text))
    moves(start(), **user)
    assert any("only this machine" in line for line in lines) is is_local


def test_the_job_survives_a_drain_of_its_storage():
    lab = start()
    succeeds(lab, "drain_storage", storage="tank", targets=["fast"])
    assert_job_works(lab)


@pytest.mark.parametrize("pause_s", [0, 70])
@pytest.mark.parametrize("second", ["fast", "vault", "ceph"])
def test_the_job_survives_one_task_for_each_disk(second, pause_s):
    lab = start(schedule="*/30")
    moves(lab, "scsi0")
    lab.advance(pause_s)
    moves(lab, "scsi1", second)
    assert_job_works(lab)


def test_the_job_survives_tasks_that_do_not_wait():
    lab = start()
    for disk in ("scsi0", "scsi1"):
        assert moves(lab, disk, wait=False)["task"]
        assert not is_paused(lab)
        while not config(lab)[disk].startswith("fast:"):
            lab.advance(5)
    assert_job_works(lab)


def test_the_first_run_of_a_job_survives_the_move_of_the_last_disk():
    lab = start(replication={})
    lab.post("/cluster/replication", {"id": "100-0", "type": "local", "target": "pve2"})
    moves(lab, "scsi1", "ceph")
    assert_job_works(lab)


@pytest.mark.parametrize("options", [{"storage": "vault"}, {"storage": "ceph"}, {"delete": False}, {"disk": "scsi1"}])
def test_a_job_that_cannot_break_is_not_paused(options):
    lab = start(schedule="22:30")
    paused = watch(lab, lambda: is_paused(lab))
    moves(lab, **options)
    assert paused and not any(paused)


@pytest.mark.many_cases
def test_the_job_keeps_its_replica_current_for_most_of_the_first_copy():
    lab = start(schedule="*/5")
    seen = watch(lab, lambda: (config(lab)["scsi0"].startswith("tank:"), is_paused(lab)))
    moves(lab, bwlimit="30M")
    assert seen.count((True, False)) > 5 * seen.count((True, True)) > 0
    assert seen.count((False, True)) > seen.count((False, False))


def test_a_job_that_the_user_has_disabled_stays_so():
    lab = start(job={"disable": 1})
    moves(lab)
    assert is_paused(lab)


def test_a_run_in_progress_is_awaited_before_the_shutdown():
    lab = start(CONTAINER, replication={})
    lab.post("/cluster/replication", {"id": "100-0", "type": "local", "target": "pve2", "schedule": "*/1"})
    lab.advance(70)
    node = lab.cluster.nodes["pve1"]
    seen = watch(lab, lambda: (100 in node.running, "pid" in node.replication_state["100-0"]))
    moves(lab, allow_stop=True)
    assert (True, True) in seen and (False, False) in seen and (False, True) not in seen
    assert_job_works(lab)


def test_without_the_privilege_a_container_takes_a_gap_between_the_runs():
    lab = start(CONTAINER, "*/30")
    lab.advance(job(lab)["next_sync"] - lab.cluster.engine.now - 60)
    moves(lab, allow_stop=True, **WITHOUT_JOBS)
    assert_job_works(lab)


@pytest.mark.parametrize("check", [True, False])
@pytest.mark.many_cases
def test_without_the_privilege_and_without_a_gap_a_container_stays_up(check):
    lab = start(CONTAINER)
    result = move(lab, allow_stop=True, check=check, **WITHOUT_JOBS)
    assert result["failure"]["privileges"] == ["VM.Replicate"]
    assert config(lab)["rootfs"].startswith("tank:")
    for disk in ("rootfs", "mp0"):
        moves(lab, disk, allow_stop=True, **WITHOUT_JOBS)
    assert_job_works(lab)


def test_without_a_gap_the_consent_lets_a_container_move():
    lab = start(CONTAINER)
    moves(lab, allow_stop=True, accept=["disk-replica-lost"], **WITHOUT_JOBS)
    assert config(lab)["mp0"].startswith("fast:")


def test_status_names_the_job_of_a_killed_task_with_a_command_that_works():
    lab = killed_between_the_disks()
    (line,) = left_behind(lab)
    assert "100-0 stays disabled" in line
    sh(lab, "pve1", line.rpartition(": ")[2])
    assert not is_paused(lab)
    assert left_behind(lab) == []


@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("move_disk", {"guest": "100", "disk": ["all"], "storage": "fast", "delete": True}),
        ("move_disk", {"guest": "100", "disk": ["scsi0"], "storage": "fast"}),
        ("drain_storage", {"storage": "tank", "targets": ["fast"]}),
        ("drain_storage", {"storage": "vault"}),
    ],
)
@pytest.mark.many_cases
def test_the_next_task_gives_the_job_back(module, options):
    lab = killed_between_the_disks(PAUSED_UNDER_HA, ha={"settled": True})
    lab.advance(600)
    assert succeeds(lab, module, check=True, **options)["changed"]
    assert is_paused(lab)
    assert succeeds(lab, module, **options)["changed"]
    assert left_behind(lab) == []
    assert_job_works(lab)


@pytest.mark.long
def test_after_a_kill_before_any_write_the_next_task_gets_the_job_going():
    for number in itertools.count():
        lab, writes = start(), itertools.count()
        try:
            kill(lab, partial(move, lab), lambda method, _path: method != "GET" and next(writes) == number)  # noqa: B023
        except pytest.fail.Exception:
            break
        moves(lab)
        assert left_behind(lab) == []
        assert_job_works(lab)
    assert number > 5


def test_a_policy_gives_the_job_back():
    lab = killed_between_the_disks()
    assert succeeds(lab, "replication_policy", rules=[{"query": "vmid", "replicas": ["pve1", "pve2"]}])["changed"]
    assert left_behind(lab) == []
    assert_job_works(lab)


def test_apply_gives_the_job_back():
    lab = start()
    wanted = exported(lab)
    kill(lab, lambda: move(lab), lambda _method, path: path.endswith("/move_disk") and is_paused(lab))
    assert applied(lab, wanted)[0]["changed"]
    assert left_behind(lab) == []
    assert_job_works(lab)


def test_a_job_that_the_user_disables_after_the_kill_stays_so():
    lab = killed_between_the_disks()
    succeeds(lab, "replication_job", guest="db", target="pve2", enabled=False)
    moves(lab, "scsi0")
    assert is_paused(lab)


@pytest.mark.many_cases
def test_the_job_stays_paused_while_a_move_outlasts_its_task():
    lab = start()
    result = move(lab, bwlimit="50M", timeout="15m")
    assert result["failure"]["kind"] == "timeout"
    assert "100-0 stays disabled" in result["msg"]
    moves(lab, "scsi0")
    assert is_paused(lab)
    moves(lab)
    assert_job_works(lab)


def test_a_job_is_not_enabled_over_the_newer_data_of_a_failed_node():
    lab = start(PAUSED_UNDER_HA, ha={"settled": True, "master": "pve3"})
    kill(lab, lambda: move(lab, bwlimit="50M"), lambda _method, _path: is_paused(lab))
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.advance(400)
    assert lab.cluster.guest(100).node == "pve2"
    lab.cluster.power_on(lab.cluster.nodes["pve1"])
    lab.advance(400)
    result = task(lab, "move_disk", guest="100", disk=["scsi1"], storage="tank")
    assert is_paused(lab)
    assert "has failed over" in " ".join(result["warnings"])
    assert any("has failed over" in line or "recover_node" in line for line in left_behind(lab))


def test_a_migration_is_no_failover():
    lab = killed_between_the_disks()
    lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1, "with-local-disks": 1})
    lab.advance(3600)
    assert lab.cluster.guest(100).node == "pve2"
    moves(lab, "scsi0")
    assert not is_paused(lab)


@pytest.mark.parametrize(
    ("module", "options"), [("migrate", {"guest": "100", "target": "pve2"}), ("drain", {"node": "pve1"})]
)
def test_the_pause_of_a_killed_task_does_not_strand_the_guest(module, options):
    lab = killed_between_the_disks()
    lab.advance(7200)
    succeeds(lab, module, **options, check=True)
    assert is_paused(lab)
    succeeds(lab, module, **options)
    assert lab.cluster.guest(100).node == "pve2" and not is_paused(lab)


def test_a_migration_does_not_wait_for_a_job_whose_pause_it_may_not_end():
    lab = killed_between_the_disks()
    lab.advance(7200)
    succeeds(lab, "migrate", guest="100", target="pve2", features=["migrate", "sync"], shells=False)
    assert lab.cluster.guest(100).node == "pve2"


def test_a_run_that_the_user_has_asked_for_is_not_skipped_because_of_a_pause():
    lab = killed_between_the_disks()
    lab.advance(7200)
    result = task(
        lab, "migrate", guest="100", target="pve2", sync_first=True, features=["migrate", "sync"], shells=False
    )
    assert result["failed"] and "is disabled" in result["msg"]
    assert lab.cluster.guest(100).node == "pve1"


def test_after_a_failed_run_the_job_to_the_next_target_runs_first():
    lab = many.cluster({100: {"node": "pve1", "memory": "1G", "disk": "tank:1G", "replicate": ["pve2", "pve3"]}})
    lab.cluster.faults.add({"task": "replicate", "phase": "disks", "count": 1, "effect": {"fail": "out of space"}})
    request, syncs = lab.request, []

    def last_sync():
        return lab.get("/nodes/pve1/replication/100-1/status")["last_sync"]

    def watching(method, path, *rest, **more):
        if method == "POST" and path.endswith("/migrate"):
            syncs.append(last_sync())
        return request(method, path, *rest, **more)

    before = last_sync()
    with mock.patch.object(lab, "request", watching):
        succeeds(lab, "migrate", guest="100-105", target=["pve2", "pve3"], sync_first=True)
    assert lab.cluster.guest(100).node == "pve3"
    assert min(syncs) > before
