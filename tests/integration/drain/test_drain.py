# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``drain`` on a lab in the same process: what moves, what fails, what comes second, what is taken up again."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Blocked,
    Conflict,
    Invalid,
    NotFound,
    TaskFailed,
    TimedOut,
)
from ansible_collections.pve.mobility.plugins.module_utils.work.report import Report
from pve_lab.pve.pvestatd import Pvestatd
from tests.bench.drain import cluster as mixed_cluster
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.drain_case import CLUSTER, MOVED, drain, moves, running, session, start, where
from tests.helpers.inprocess import Killed, together
from tests.integration.drain.passthrough import GPU, with_gpu


@pytest.fixture
def lab() -> Lab:
    return start()


@pytest.fixture
def journal(tmp_path: Path) -> Path:
    return tmp_path / "drain.jsonl"


def states(result: dict[str, Any]) -> dict[int, str]:
    return {row["vmid"]: row["state"] for row in result["moves"]}


# ---------------------------------------------------------------- a drain


def test_a_node_that_does_not_report_is_not_called_dead(
    lab: Lab, journal: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    tell = Pvestatd._tell
    monkeypatch.setattr(Pvestatd, "_tell", lambda self, node: None if node.name == "pve1" else tell(self, node))
    lab.advance(400.0)
    with pytest.raises(Blocked, match="pve1 is unknown: restart pvestatd there"):
        drain(lab, journal, check=True)


def test_check_mode_shows_the_plan_and_writes_nothing(lab: Lab, journal: Path) -> None:
    lab.gateway.log.clear()
    result = drain(lab, journal, check=True)
    assert result["changed"] is True
    assert {move["guest"] for move in result["plan"]["moves"]} == MOVED
    assert lab.gateway.log.writes == 0
    assert list(journal.parent.iterdir()) == []


@pytest.mark.many_cases
def test_everything_leaves_as_planned_and_each_guest_once(lab: Lab, journal: Path) -> None:
    before = running(lab)
    planned = {move["guest"]: move["target"] for move in drain(lab, journal, check=True)["plan"]["moves"]}
    result = drain(lab, journal)
    now = where(lab)
    assert {vmid: now[vmid] for vmid in MOVED} == planned
    assert planned[101] == "pve3", "it has a replica there"
    assert running(lab) == before
    assert (result["empty"], result["running"], result["left"]) == (True, [], [])
    assert set(states(result).values()) == {"moved"}
    assert sorted(row["id"] for row in moves(lab)) == sorted(str(vmid) for vmid in MOVED), "one task each"
    by_guest = {row["vmid"]: row for row in result["moves"]}
    assert by_guest[101]["bytes"] < 12 * 2**30 < 20 * 2**30, "memory and what has changed, but not the disk"
    assert by_guest[100]["ha"] is True
    assert result["summary"]["bytes"] == sum(row["bytes"] or 0 for row in result["moves"])
    again = drain(lab, journal)
    assert (again["changed"], again["moves"]) == (False, [])


@pytest.mark.many_cases
def test_the_copy_is_brought_up_to_date_before_the_move(lab: Lab, journal: Path) -> None:
    job = lab.get("/nodes/pve1/replication/101-0/status")
    result = drain(lab, journal)
    moved = next(row for row in result["moves"] if row["vmid"] == 101)
    started = int(moved["task"].split(":")[4], 16)
    log = lab.get("/nodes/pve3/replication/101-0/status")
    assert job["last_sync"] < log["last_sync"] <= started, "its last run was between the beginning and the move"


@pytest.mark.many_cases
def test_limits_hold(lab: Lab, journal: Path) -> None:
    most = 0

    def watch(_number: int) -> None:
        nonlocal most
        busy = [task for task in lab.cluster.tasks.running("pve1") if task.type in ("qmigrate", "vzmigrate")]
        most = max(most, len(busy))

    drain(lab, journal, session(lab, after=watch), parallel=2)
    assert most == 2


@pytest.mark.many_cases
@pytest.mark.parametrize("seed", [1, 3, 20])
def test_limits_hold_while_the_ha_manager_is_asked_ahead(journal: Path, seed: int) -> None:
    """A third of thirty guests is under HA: requests are made for places that are still taken."""
    lab, most = Lab.from_dict(mixed_cluster(30, seed)), 0
    lab.advance(30.0)

    def watch(_number: int) -> None:
        nonlocal most
        most = max(most, sum(task.type in ("qmigrate", "vzmigrate") for task in lab.cluster.tasks.running("pve1")))

    assert drain(lab, journal, session(lab, after=watch), parallel=4)["empty"] is True
    assert most == 4


@pytest.mark.many_cases
def test_without_limits_everything_goes_at_once(lab: Lab, journal: Path) -> None:
    most = 0

    def watch(_number: int) -> None:
        nonlocal most
        most = max(most, sum(task.type in ("qmigrate", "vzmigrate") for task in lab.cluster.tasks.running("pve1")))

    result = drain(lab, journal, session(lab, after=watch), parallel=0, parallel_target=0, sync_first=False)
    assert result["empty"] is True
    assert most >= 5


@pytest.mark.plain_cluster("limits")
@pytest.mark.many_cases
def test_the_ha_manager_is_waited_for_once(journal: Path) -> None:
    guests = {
        vmid: {"node": "pve1", "name": f"ha{vmid}", "memory": "4G", "disk": "ceph:8G", "ha": True}
        for vmid in range(100, 108)
    }
    guests |= {110: {"node": "pve1", "name": "plain", "memory": "2G", "disk": "ceph:8G"}}
    lab, most = start(guests=guests), 0

    def watch(_number: int) -> None:
        nonlocal most
        most = max(most, sum(task.type == "qmigrate" for task in lab.cluster.tasks.running("pve1")))

    assert drain(lab, journal, session(lab, after=watch))["empty"] is True
    assert most == 4, "as many as may go at once, and no more"
    asked = [row for row in lab.get("/nodes/pve1/tasks", {"source": "all"}) if row["type"] == "hamigrate"]
    ended = min(row["endtime"] for row in moves(lab) if row["id"] != "110")
    assert sum(row["starttime"] <= ended for row in asked) == 8, "those that come next were asked for in time"


# ---------------------------------------------------------------- what goes wrong


@pytest.mark.many_cases
def test_large_moves_keep_the_link_busy_beside_replicas(journal: Path) -> None:
    replica = {"disk": "tank:8G", "replicate": {"pve3": {"schedule": "*/15", "last_sync": "2m"}}}
    small, large = {"node": "pve1", "memory": "1G"}, {"node": "pve1", "memory": "32G", "disk": "ceph:8G"}
    guests = dict.fromkeys(range(100, 106), small | replica) | dict.fromkeys(range(200, 203), large)
    lab = start(guests=guests, node_defaults={"memory": "256G", "link_speed": "10Gbit"})
    drain(lab, journal, parallel=2)
    began = sorted(moves(lab), key=lambda row: (row["starttime"], row["id"]))
    assert began[-1]["id"] < "200", "replicas come first, but copy so little that the link would be idle"


@pytest.mark.many_cases
def test_the_next_best_target_is_tried(journal: Path) -> None:
    lab = start(faults=[{"task": "qmigrate", "vmid": 104, "effect": {"fail": "no luck"}, "count": 1}])
    result = drain(lab, journal)
    row = next(item for item in result["moves"] if item["vmid"] == 104)
    assert (row["state"], row["attempts"]) == ("moved", 2)
    assert row["target"] != row["planned"]
    assert [(item["vmid"], item["target"]) for item in result["misses"]] == [(104, row["planned"])]
    assert result["empty"] is True


@pytest.mark.many_cases
def test_a_guest_that_fails_everywhere_does_not_stop_the_others(journal: Path) -> None:
    lab = start(faults=[{"task": "qmigrate", "vmid": 104, "effect": {"fail": "no luck"}}])
    with pytest.raises(TaskFailed) as error:
        drain(lab, journal)
    details = error.value.details
    assert "no luck" in error.value.message
    assert (details["empty"], details["running"]) == (False, [104])
    failed = next(row for row in details["moves"] if row["state"] == "failed")
    assert set(failed["tried"]) == {"pve2", "pve3", "pve4"}
    assert {vmid for vmid, state in states(details).items() if state == "moved"} == MOVED - {104}
    assert where(lab)[104] == "pve1"
    assert 104 in running(lab)


@pytest.mark.many_cases
def test_a_failed_task_says_that_something_was_changed(journal: Path) -> None:
    lab = start(faults=[{"task": "qmigrate", "vmid": 104, "effect": {"fail": "no luck"}}])
    options = {"node": "pve1", "journal": str(journal)}
    first, again = (call(lab, "drain", options).result for _run in range(2))
    assert (first["failed"], first["changed"]) == (True, True)
    assert (again["failed"], again["changed"]) == (True, True), "it has started the move again"


@pytest.mark.many_cases
def test_a_lock_that_goes_away_is_waited_for(lab: Lab, journal: Path) -> None:
    entry = lab.cluster.entry_on(lab.cluster.nodes["pve1"], "qemu", 104)
    lab.cluster.set_lock(entry, "backup")
    until = lab.now + 120.0

    def unlock(_number: int) -> None:
        if lab.now >= until and lab.cluster.config(entry).current.get("lock"):
            lab.cluster.set_lock(entry, None)

    result = drain(lab, journal, session(lab, after=unlock), accept=["guest-locked"])
    assert result["empty"] is True


def test_a_pinned_guest_stops_the_plan_before_anything_moves(journal: Path) -> None:
    lab = with_gpu()
    lab.gateway.log.clear()
    with pytest.raises(Blocked) as error:
        drain(lab, journal)
    assert "120 gpu cannot leave pve1" in error.value.message
    assert error.value.is_refusal
    assert lab.gateway.log.writes == 0
    assert [row["vmid"] for row in error.value.details["left"]] == [120]


@pytest.mark.many_cases
def test_a_pinned_guest_is_shut_down_last_and_started_again(journal: Path) -> None:
    lab = with_gpu()
    result = drain(lab, journal, pinned="stop")
    assert result["empty"] is True
    assert [(row["vmid"], row["state"]) for row in result["stopped"]] == [(120, "stopped")]
    assert where(lab)[120] == "pve1"
    stop = next(row for row in lab.get("/nodes/pve1/tasks", {"limit": 100}) if row["type"] == "qmshutdown")
    assert stop["starttime"] >= max(row["endtime"] for row in moves(lab)), "when all others had left"
    report = Mock(Report)
    foretold = drain(lab, journal, restore=True, check=True, report=report)
    assert (foretold["changed"], 120 in running(lab)) == (True, False)
    report.say.assert_called_once_with("  120 gpu  will be started")
    back = drain(lab, journal, restore=True)
    assert [row["vmid"] for row in back["started"]] == [120]
    assert 120 in running(lab)
    assert drain(lab, journal, restore=True)["changed"] is False


@pytest.mark.many_cases
def test_a_guest_that_was_shut_down_stays_and_is_started_where_it_is(journal: Path) -> None:
    lab = with_gpu()
    drain(lab, journal, pinned="stop")
    lab.put("/nodes/pve1/qemu/120/config", {"delete": "hostpci0"})
    lab.advance(15.0)
    for check in (True, False):
        assert drain(lab, journal, pinned="stop", check=check)["changed"] is False, "it could move now"
    lab.wait_task(lab.post("/nodes/pve1/qemu/120/migrate", {"target": "pve2"}))
    lab.advance(15.0)
    assert [row["node"] for row in drain(lab, journal, restore=True)["started"]] == ["pve2"]
    assert 120 in running(lab)


@pytest.mark.many_cases
def test_guests_return_although_one_did_not_start_at_first(journal: Path) -> None:
    lab = start(guests={**CLUSTER["guests"], 120: GPU, 121: GPU | {"hostpci0": "0000:42:00.0"}})
    drain(lab, journal, pinned="stop")
    lab.cluster.faults.add({"task": "qmstart", "vmid": 121, "effect": {"fail": "no luck"}, "count": 1})
    with pytest.raises(TaskFailed, match="121 gpu was stopped earlier and did not start again"):
        drain(lab, journal, back=True)
    assert [row["vmid"] for row in drain(lab, journal, back=True)["started"]] == [121]
    assert {where(lab)[vmid] for vmid in MOVED} == {"pve1"}


@pytest.mark.many_cases
def test_a_pinned_guest_is_left_running(journal: Path) -> None:
    lab = with_gpu()
    result = drain(lab, journal, pinned="skip")
    assert (result["empty"], result["running"]) == (False, [120])
    assert "hostpci0" in result["left"][0]["why"]
    assert 120 in running(lab)


@pytest.mark.many_cases
def test_a_guest_that_comes_meanwhile_leaves_too(lab: Lab, journal: Path) -> None:
    sent: list[str] = []

    def bring(_number: int) -> None:
        if not sent and lab.now > 60:
            sent.append(lab.post("/nodes/pve2/qemu/110/migrate", {"target": "pve1", "online": 1}, node="pve2"))

    result = drain(lab, journal, session(lab, after=bring))
    assert sent
    assert "pve1" not in where(lab).values()
    assert result["empty"] is True
    assert 110 in states(result)


@pytest.mark.many_cases
def test_guests_that_somebody_has_taken_elsewhere_are_left_there(lab: Lab, journal: Path) -> None:
    plan = drain(lab, journal, check=True)["plan"]
    target = next(node for node in ("pve2", "pve4") if node != plan["moves"][0]["target"])
    lab.wait_task(lab.post("/nodes/pve1/qemu/105/migrate", {"target": target, "online": 1}))
    result = drain(lab, journal, plan=plan)
    assert states(result)[105] == "there"
    assert where(lab)[105] == target


# ---------------------------------------------------------------- time limits, crashes, others


def killed_at(wanted: int) -> Callable[[int], None]:
    def kill(number: int) -> None:
        if number == wanted:
            raise Killed

    return kill


def killed_in_a_move(lab: Lab) -> Callable[[int], None]:
    def kill(_number: int) -> None:
        if any(task.type.endswith("migrate") for task in lab.cluster.tasks.running("pve1")):
            raise Killed

    return kill


@pytest.mark.many_cases
def test_runs_that_are_out_of_time_do_the_same_as_a_long_one(journal: Path, tmp_path: Path) -> None:
    alone, lab = start(), start()
    drain(alone, tmp_path / "alone.jsonl")
    late = 0
    while True:
        try:
            result = drain(lab, journal, timeout=4.0)
            break
        except TimedOut as error:
            late += 1
            assert error.details["journal"] == str(journal)
    assert late > 3
    assert (result["empty"], result["resumed"]) == (True, True)
    assert where(lab) == where(alone)
    assert len(moves(lab)) == len(MOVED)


@pytest.mark.many_cases
def test_after_a_crash_the_same_plan_is_gone_on_with(lab: Lab, journal: Path) -> None:
    planned = {move["guest"]: move["target"] for move in drain(lab, journal, check=True)["plan"]["moves"]}
    with pytest.raises(Killed):
        drain(lab, journal, session(lab, after=killed_in_a_move(lab)))
    under_way = list(lab.cluster.tasks.running("pve1"))
    assert under_way, "it was killed in the middle"
    result = drain(lab, journal)
    assert result["resumed"] is True
    now = where(lab)
    assert {vmid: now[vmid] for vmid in MOVED} == planned
    assert set(states(result)) == MOVED, "the result tells of what the first run did too"
    assert sorted(row["id"] for row in moves(lab)) == sorted(str(vmid) for vmid in MOVED)


@pytest.mark.many_cases
def test_other_options_are_refused_until_the_work_is_finished(lab: Lab, journal: Path) -> None:
    with pytest.raises(Killed):
        drain(lab, journal, session(lab, after=killed_in_a_move(lab)), to=["pve3", "pve2"])
    given = {"to": ["pve2", "pve3"]}
    for options, before in (
        ({}, "to: pve2,pve3"),
        ({**given, "pinned": "skip"}, "pinned: fail"),
        ({**given, "stopped": False}, "stopped: true"),
    ):
        for check in (True, False):
            with pytest.raises(Conflict) as error:
                drain(lab, journal, check=check, **options)
            assert f"with other options (on pve1, {before}). Finish that work first" in error.value.message
    assert drain(lab, journal, to=["pve2", "pve3"], parallel=1)["resumed"] is True
    assert "pve4" not in {where(lab)[vmid] for vmid in MOVED}


def test_a_drain_resumes_with_another_target_storage(journal: Path) -> None:
    lab = start(storages={**CLUSTER["storages"], "fast": {**CLUSTER["storages"]["tank"], "pool": "fast"}})
    with pytest.raises(Killed):
        drain(lab, journal, session(lab, after=killed_in_a_move(lab)), parallel=1, order=(104,))
    assert where(lab)[102] == "pve1"
    assert drain(lab, journal, target_storage={"tank": "fast"})["resumed"] is True
    assert lab.get(f"/nodes/{where(lab)[102]}/qemu/102/config")["scsi0"].startswith("fast:")


def test_a_torn_last_line_of_the_journal_is_no_obstacle(lab: Lab, journal: Path) -> None:
    with pytest.raises(Killed):
        drain(lab, journal, session(lab, after=killed_in_a_move(lab)))
    with journal.open("ab") as file:
        file.write(b'{"event":"moved","mo')
    assert drain(lab, journal)["empty"] is True
    assert all(isinstance(json.loads(line), dict) for line in journal.read_text().splitlines())
    journal.write_text("nonsense\n")
    with pytest.raises(Invalid, match=r"Line 1 of the journal .* is not valid JSON"):
        drain(lab, journal)


@pytest.mark.many_cases
@pytest.mark.parametrize("place", ["cluster", "file"])
def test_a_second_run_is_told_who_is_at_work(lab: Lab, journal: Path, place: str) -> None:
    second = session(lab)
    result, error = together(
        lab, lambda: drain(lab, journal, record=place), lambda: drain(lab, journal, second), apart=10.0
    )
    assert result["empty"] is True
    assert isinstance(error, Conflict) and "is at work, since 2026-11-23 06:00 UTC, at the step" in error.message


@pytest.mark.many_cases
def test_a_second_run_stops_even_if_it_cannot_see_the_record(lab: Lab, journal: Path, tmp_path: Path) -> None:
    elsewhere = tmp_path / "elsewhere" / "drain.jsonl"
    runs = (lambda: drain(lab, journal, parallel=1, record="file"), lambda: drain(lab, elsewhere))
    result, error = together(lab, *runs, apart=10.0)
    assert result["empty"] is True
    assert isinstance(error, Conflict)
    assert sorted(row["id"] for row in moves(lab)) == sorted(str(vmid) for vmid in MOVED), "each guest moved once"


@pytest.mark.many_cases
def test_what_a_dead_run_has_left_is_waited_for_without_its_journal(lab: Lab, journal: Path, tmp_path: Path) -> None:
    with pytest.raises(Killed):
        drain(lab, journal, session(lab, after=killed_in_a_move(lab)))
    assert list(lab.cluster.tasks.running("pve1"))
    result = drain(lab, tmp_path / "elsewhere.jsonl")
    assert result["empty"] is True
    assert sorted(row["id"] for row in moves(lab)) == sorted(str(vmid) for vmid in MOVED)


@pytest.mark.many_cases
def test_guests_return_where_they_were(lab: Lab, journal: Path) -> None:
    before = where(lab)
    drain(lab, journal)
    away = where(lab)
    assert drain(lab, journal, back=True, check=True)["changed"] is True
    assert where(lab) == away
    result = drain(lab, journal, back=True)
    assert (result["changed"], result["left"], set(states(result).values())) == (True, [], {"moved"})
    assert where(lab) == before
    lab.wait_task(lab.post("/nodes/pve1/qemu/105/migrate", {"target": "pve2", "online": 1}))
    assert drain(lab, journal, back=True)["changed"] is False, "they were moved on purpose since"


@pytest.mark.many_cases
def test_a_guest_that_cannot_return_stays_where_it_is(lab: Lab, journal: Path) -> None:
    drain(lab, journal)
    away = where(lab)[104]
    lab.cluster.faults.add({"task": "qmigrate", "vmid": 104, "effect": {"fail": "no luck"}, "count": 1})
    with pytest.raises(TaskFailed) as error:
        drain(lab, journal, back=True)
    assert states(error.value.details)[104] == "failed"
    assert where(lab)[104] == away
    drain(lab, journal, back=True)
    assert where(lab)[104] == "pve1"


def test_guests_cannot_return_to_an_unknown_node(lab: Lab, journal: Path) -> None:
    assert drain(lab, journal, back=True)["changed"] is False
    for way in ("back", "restore"):
        with pytest.raises(NotFound, match="The cluster has no node pv1"):
            drain(lab, journal, node="pv1", **{way: True})


@pytest.mark.many_cases
def test_problems_of_the_plan_keep_guests_from_returning(journal: Path) -> None:
    lab = with_gpu()
    drain(lab, journal, pinned="stop")
    away = where(lab)
    for check in (True, False):
        with pytest.raises(Blocked, match=r"no guest has the tag dsn.* No guest was migrated back\.$") as error:
            drain(lab, journal, back=True, check=check, max_down={"dsn": 1})
        details = error.value.details
        assert (details["changed"], [row["vmid"] for row in details["started"]]) == (True, [120])
        assert (where(lab), 120 in running(lab)) == (away, not check)
    drain(lab, journal, back=True)
    assert set(map(where(lab).get, MOVED)) == {"pve1"}
