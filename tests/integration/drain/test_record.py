# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What drains record, whom they keep away, and which guests they leave alone."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Blocked,
    Conflict,
    Invalid,
    NotFound,
    TaskFailed,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.policy import UpgradePolicy
from ansible_collections.pve.mobility.plugins.module_utils.work.owner import NotOwner
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.printer import Terminal
from tests.helpers.as_user import call
from tests.helpers.drain_case import drain, moves, running, session, start, where
from tests.helpers.inprocess import Killed
from tests.helpers.session import snapshot
from tests.helpers.upgrade_job import Job, outdated
from tests.helpers.wire import connected, scratch
from tests.integration.drain.passthrough import GPU, NODES
from tests.integration.imports import esxi
from tests.releases.stored import unpack

VM = {"node": "pve1", "memory": "4G", "disk": "ceph:8G"}
DNS = VM | {"type": "ct", "tags": ["dns"]}


@pytest.fixture
def lab():
    return start(
        nodes=NODES,
        guests={100: VM, 101: VM, 110: VM | {"node": "pve2"}, 111: VM | {"node": "pve2", "ha": True}, 120: GPU},
    )


@pytest.fixture(autouse=True)
def journal(tmp_path, monkeypatch):
    """Return the journal of a controller, by its name."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    return lambda controller="first": tmp_path / controller / "drain.jsonl"


def work(lab):
    return call(lab, "status_info", {}).result["work"]


def watch_down(lab):
    """Return a set that collects how many guests are down at once."""
    down = set()

    def watch():
        while True:
            down.add(len(where(lab)) - len(running(lab)))
            yield lab.engine.sleep(0.2)

    lab.engine.spawn(watch())
    return down


def interrupt(lab, journal, after, **options):
    def kill(_number):
        if used.last.startswith("POST") and used.last.endswith(after):
            raise Killed

    used = session(lab, after=kill)
    with pytest.raises(Killed):
        drain(lab, journal, used, **options)


def test_an_interrupted_drain_keeps_guests_away_until_it_is_abandoned(lab, journal):
    interrupt(lab, journal(), "/shutdown", pinned="stop", to=["pve3"])
    assert work(lab)[0]["command"].endswith("evacuate_node -e node=pve1 -e pinned=stop -e targets=pve3")
    for preflight, check in (("enforce", True), ("skip", False)):
        refused = call(lab, "migrate", {"guest": "110", "target": "pve1", "preflight": preflight}, check=check)
        assert ("node-cordoned" in refused.result["msg"], refused.writes) == (True, [])
    with pytest.raises(Conflict, match="was interrupted"):
        drain(lab, journal("second"), back=True)
    result = drain(lab, journal("second"), abandon=True)
    lab.advance(60)
    assert ([row["vmid"] for row in result["left"]], 120 in running(lab), work(lab)) == ([100, 101], True, [])
    assert drain(lab, journal(), pinned="skip")["resumed"] is False, "the first journal is out of date"


def test_a_paused_run_starts_the_guest_that_it_shut_down_too_late(lab, journal):
    def settle(_number):
        if used.last.endswith("/shutdown"):
            drain(lab, journal("second"), abandon=True, take_over=True)

    used = session(lab, before=settle)
    with pytest.raises(NotOwner):
        drain(lab, journal(), used, pinned="stop")
    lab.advance(60)
    assert 120 in running(lab)


def test_a_container_that_an_unwatched_move_left_off_is_started(journal):
    lab = start(
        guests={200: DNS}, faults=[{"task": "vzmigrate", "phase": "start", "effect": {"fail": "no"}, "count": 1}]
    )
    interrupt(lab, journal(), "/migrate")
    lab.advance(120)
    assert running(lab) == set()
    drain(lab, journal("second"))
    assert running(lab) == {200}


@pytest.mark.parametrize("vmid", [110, 111])
def test_a_guest_on_its_way_to_an_empty_node_is_moved_on(lab, journal, vmid):
    lab.post(f"/nodes/pve2/qemu/{vmid}/migrate", {"target": "pve4", "online": 1})
    assert drain(lab, journal(), node="pve4", check=True)["empty"] is False
    assert [row["vmid"] for row in drain(lab, journal(), node="pve4")["moves"]] == [vmid]
    assert "pve4" not in where(lab).values()


def test_check_mode_and_tasks_with_nothing_to_do_write_nothing(lab, journal):
    drain(lab, journal(), pinned="stop", to=["pve3"])
    lab.advance(15)
    lab.gateway.log.clear()
    drain(lab, journal("second"), pinned="stop")
    for way in ({}, {"back": True}, {"restore": True}, {"abandon": True}):
        drain(lab, journal("second"), check=True, **way)
        # The drain of an empty node is recorded.
        assert not way or drain(lab, journal("second"), node="pve4", **way)["changed"] is False
    assert (lab.gateway.log.writes, journal("second").parent.exists()) == (0, False)


def test_the_audit_reports_a_drain_until_its_node_is_restored(lab, journal):
    def reported():
        return [item.message for item in check_cluster(snapshot(lab, "pve1")).findings if item.id == "work-unfinished"]

    drain(lab, journal(), pinned="stop")
    assert reported()[0].endswith("1 guest shut down, 2 guests away")
    drain(lab, journal("second"), restore=True)
    assert reported() == []
    assert drain(lab, journal("third"), back=True)["summary"]["moved"] == 2


def test_the_token_of_api_access_keeps_the_record_and_an_older_one_is_told_once(lab, journal, tmp_path):
    made = call(
        lab,
        "api_access",
        {"user": "ops@pve", "token": "awx", "features": ["drain"], "secret_file": str(tmp_path / "secret")},
    )
    assert [row["path"] for row in made.result["acl"] if "pool" in row["path"]] == ["/pool", "/pool/pve-mobility"]

    def run(state, controller):
        options = {"node": "pve1", "state": state, "exclude": ["120"], "journal": str(journal(controller))}
        return call(lab, "drain", options, "token:ops@pve!awx").result

    assert run("drained", "a")["warnings"] == []
    assert run("returned", "b")["summary"]["moved"] == 2
    lab.request("DELETE", "/pools", {"poolid": "pve-mobility"})
    assert "only recorded on this machine" in run("drained", "c")["warnings"][0]
    assert "unknown which guests have to return" in run("returned", "d")["msg"]
    returned = run("returned", "c")
    assert (returned["summary"]["moved"], returned["warnings"], run("returned", "c").get("failed")) == (2, [], None)


@pytest.mark.parametrize("release", ["09182a6", "01e07090"])
def test_status_shows_old_journals_and_the_old_lock_pool(tmp_path, release):
    lab = unpack(release, "drain-finished", tmp_path)
    lab.post("/pools", {"poolid": "pve-mobility-upgrade", "comment": "Upgrade 1 by ops"})
    assert [(row["kind"], len(row["stopped"])) for row in work(lab)] == [("drain", 1), ("upgrade", 0)]


def test_imports_avoid_a_node_that_is_being_emptied():
    lab = esxi.lab()
    source = "esx:" + next(iter(esxi.CLUSTER["esxi"]["10.0.0.50"]["vms"]))
    best = esxi.wave(lab, source, check=True)["vms"][0]["node"]
    Records(session(lab)).acquire("drain", best).save(cordoned=(best,))
    assert esxi.wave(lab, source, check=True)["vms"][0]["node"] != best
    assert "node-cordoned" in esxi.wave(lab, source, node=best)["problems"][0]


def test_an_excluded_guest_stays_and_the_result_says_so(lab, journal):
    with pytest.raises(Invalid, match="exclude"):
        drain(lab, journal(), exclude=["1000"])
    with pytest.raises(Invalid, match="111"):
        drain(lab, journal(), node="pve2", exclude=["111"], maintenance=True)
    for changed in (True, False):
        result = drain(lab, journal(), exclude=["101", "gpu"], pinned="stop")
        assert [(row["vmid"], row["why"]) for row in result["left"]] == [
            (101, "it is excluded"),
            (120, "it is excluded"),
        ]
        assert (result["changed"], result["empty"], {101, 120} <= running(lab)) == (changed, False, True)


@pytest.mark.parametrize(("limit", "ha"), [(1, False), (2, False), (1, True)])
@pytest.mark.many_cases
def test_containers_restart_within_their_budget(journal, limit, ha):
    lab = start(guests=dict.fromkeys(range(200, 205), DNS | ({"ha": True} if ha else {})))
    down = watch_down(lab)
    unlimited = drain(lab, journal(), check=True)["plan"]["seconds"]
    assert drain(lab, journal(), max_down={"DNS": limit})["plan"]["seconds"] > unlimited
    drain(lab, journal(), max_down={"dns": limit}, back=True)
    assert (max(down), set(where(lab).values())) == (limit, {"pve1"})


@pytest.mark.parametrize(
    "guests",
    [{200: DNS, 201: DNS | {"node": "pve2", "running": False}}, dict.fromkeys((120, 121), GPU | {"tags": ["dns"]})],
    ids=["one is already down", "two cannot move"],
)
def test_a_budget_that_cannot_be_kept_is_a_problem_of_the_plan(journal, guests):
    lab = start(nodes=NODES, guests=guests)
    with pytest.raises(Blocked, match="max_down allows 1 of the guests with the tag dns"):
        drain(lab, journal(), max_down={"dns": 1}, pinned="stop")
    plans = [
        plan_upgrade(snapshot(lab, "pve1"), UpgradePolicy(pinned=Pinned.STOP, max_down={"dns": limit}))
        for limit in (1, 2)
    ]
    assert [plan.ok for plan in plans] == [False, True]


def test_a_large_cluster_is_planned_without_the_configurations_of_other_nodes(journal):
    lab = start(guests={100: VM} | dict.fromkeys(range(200, 510), VM | {"node": "pve2", "memory": "128M"}))
    used = session(lab)
    assert [move["guest"] for move in drain(lab, journal(), used, check=True)["plan"]["moves"]] == [100]
    assert used.sent < 100


@pytest.mark.many_cases
@pytest.mark.parametrize(("parallel_nodes", "homing"), [(1, "each"), ("auto", "end")])
def test_a_whole_upgrade_keeps_the_budget(parallel_nodes, homing):
    containers = {200 + n: DNS | {"node": f"pve{n // 2 + 1}"} | ({"ha": True} if n % 2 else {}) for n in range(6)}
    lab = start(
        node_defaults={"release": "9.1", "upgrade": "9.2", "memory": "64G", "boot": "60s"},
        nodes=NODES | ({"pve5": {}, "pve6": {}, "pve7": {}} if parallel_nodes == "auto" else {}),
        guests=containers | {120: GPU | {"tags": ["dns"]}},
    )
    down, homes = watch_down(lab), where(lab)
    with scratch(), connected(lab, lambda: None):
        Job(lab, pinned="stop", max_down={"dns": 1}, parallel_nodes=parallel_nodes, homing=homing).succeed()
    assert (max(down), outdated(lab), where(lab), running(lab)) == (1, [], homes, set(homes))


@pytest.mark.many_cases
@pytest.mark.parametrize("pause_s", [20, 23, 26])
def test_a_guest_that_was_just_started_does_not_count_as_down(journal, pause_s):
    lab = start(nodes=NODES, guests={200: DNS, 120: GPU | {"tags": ["dns"]}})
    down = watch_down(lab)
    drain(lab, journal(), pinned="stop", max_down={"dns": 1})
    lab.advance(pause_s)
    assert drain(lab, journal(), back=True, max_down={"dns": 1}, check=True)["changed"]
    assert drain(lab, journal(), back=True, max_down={"dns": 1})["summary"]["moved"] == 1
    assert max(down) == 1


def test_a_return_fails_if_only_another_machine_knows_who_left(lab, journal):
    drain(lab, journal(), pinned="stop", record="file", to=["pve4"])
    lab.advance(15)
    with pytest.raises(NotFound, match=r"No guest was migrated back.* 100.* 101.* recently left pve1"):
        drain(lab, journal("second"), back=True)
    drain(lab, journal(), back=True)
    for node in ("pve1", "pve4"):
        for record in ("cluster", "file"):
            (warning,) = drain(lab, journal("second"), node=node, back=True, record=record)["warnings"]
            assert warning.endswith("is recorded."), "all are home, and were only visitors on pve4"


def test_a_drain_in_which_every_move_fails_ends_soon_and_names_the_guests(journal):
    lab = start(
        nodes={f"pve{n}": {} for n in range(1, 7)},
        guests={100 + n: VM | {"name": "app", "memory": "1G"} for n in range(15)},
        faults=[{"task": "qmigrate", "phase": "memory", "effect": {"fail": "no luck"}}],
    )
    with pytest.raises(TaskFailed, match=r"no luck.* app and 9 more did not migrate either. 0 of 15 guests") as error:
        drain(lab, journal())
    assert len(error.value.message) < 500
    assert len(moves(lab)) < 15, "not every guest is disturbed"
    assert "pve1 is not empty. Run the drain again" in call(lab, "status_info", {}).result["lines"][-2]


def test_the_cause_of_a_refusal_is_printed_once(journal):
    lab, terminal, lines = start(nodes=NODES, guests={120: GPU, 121: GPU, 200: DNS}), Terminal(), []
    terminal.say = lambda text, _colour=None: lines.append(text)
    with pytest.raises(Blocked, match="120 gpu, 121 gpu cannot leave pve1") as error:
        drain(lab, journal(), report=terminal, max_down={"dns": 0})
    output = " ".join([*lines, error.value.message])
    assert [output.count(cause) for cause in ("uses passthrough", "max_down allows")] == [1, 1]
    drain(lab, journal(), report=terminal, pinned="stop", check=True)
    assert [line.split()[0] for line in lines if "  shutdown" in line] == ["120", "121"]
