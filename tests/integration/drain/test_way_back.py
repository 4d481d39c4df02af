# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A drain borrows failback instead of a shutdown, and checks what HA migrates when the node is back in service."""

from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain import prepare, staying_away, way_out
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import ModeOptions
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.proofs import Proofs
from tests.helpers.by_token import sh, succeeds, task
from tests.helpers.ha_rules import PARTNERS, places, prefers, tasks, without_failback
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import bring_back, kill, recover
from tests.helpers.wire import scratch
from tests.integration.drain.role_case import (
    BALANCED,
    CONTAINER,
    ONE_REPLICA,
    TIED,
    WITHOUT_HA,
    assert_as_before,
    drained,
    is_balanced,
    is_in_maintenance,
    left_to_ha,
    role,
    start,
    without_storage,
)
from tests.integration.witness.limits import most_at_once


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["returned", "restored", "abandoned"])
def test_partners_with_one_replica_migrate_live_and_come_back(state):
    lab = drained({100: {}, 101: ONE_REPLICA}, PARTNERS)
    assert places(lab) == {100: "pve3", 101: "pve3"} and without_failback(lab) == [100, 101]
    assert not role(lab, state).get("failed")
    assert_as_before(lab)
    assert tasks(lab, "qmshutdown") == []


@pytest.mark.many_cases
@pytest.mark.parametrize(("strict", "away"), [(False, {100: "pve3"}), (True, {100: "pve2"})])
def test_only_a_strict_rule_keeps_a_vm_from_its_only_replica(strict, away):
    lab = drained({100: ONE_REPLICA}, {"home": prefers("vm:100", "pve1,pve2", strict=strict)})
    assert places(lab) == away
    role(lab, "returned")
    assert_as_before(lab)


@pytest.mark.many_cases
def test_guests_with_a_preferred_node_take_turns_and_the_mode_keeps_their_node_empty():
    lab = start({100: {}, 101: {}, 102: {}}, datacenter=BALANCED)
    result = role(lab, "drained", pinned="auto", require_empty=True, parallel=1)
    assert sorted(move["vmid"] for move in result["moves"]) == [100, 101, 102]
    assert most_at_once(lab.cluster, lambda task: task.node) == 1
    lab.advance(600)
    assert is_in_maintenance(lab) and "pve1" not in places(lab).values()
    assert not role(lab, "drained", pinned="auto", require_empty=True)["changed"]


@pytest.mark.many_cases
def test_busy_vms_take_turns_although_their_logs_promise_an_early_end():
    busy = {"memory": "16G", "memory_used": "14G", "dirty_rate": "500M", "working_set": "12G"}
    lab = drained({100: busy, 101: busy, 102: busy}, options={"parallel": 1}, ha={"master": "pve3"})
    assert most_at_once(lab.cluster, lambda task: task.node) == 1


@pytest.mark.many_cases
@pytest.mark.parametrize("options", [{"shells": False}, {"exclude": ["101"]}, {"maintenance": False}], ids=str)
def test_a_drain_that_borrows_failback_does_without_the_mode(options):
    lab = start({100: {}, 101: {}}, release=9.1)
    assert not role(lab, "drained", pinned="auto", require_empty=True, **options).get("failed")
    assert places(lab)[100] != "pve1" and not is_in_maintenance(lab)


@pytest.mark.many_cases
def test_the_balancer_brings_no_container_back_during_a_long_copy():
    guests = {101: {"ha": False, "disk": "tank:200G"}} | dict.fromkeys(range(200, 204), CONTAINER | {"memory": "8G"})
    lab = drained(guests, options={"features": ["everyday", "ha"], "shells": False}, datacenter=BALANCED)
    assert len(tasks(lab, "vzmigrate")) == 4 and is_balanced(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["drained", "returned", "restored", "abandoned"])
def test_each_end_of_a_drain_that_was_killed_resumes_the_balancer(state):
    lab = start({100: {}}, datacenter=BALANCED)
    with mock.patch.object(way_out, "turn_mode_on", side_effect=Killed), pytest.raises(Killed):
        role(lab, "drained", pinned="auto", require_empty=True)
    assert not is_balanced(lab)
    assert not role(lab, state, pinned="auto", require_empty=True).get("failed")
    assert is_balanced(lab) and is_in_maintenance(lab) is (state == "drained")


def test_a_direct_caller_gets_its_guests_back_from_the_mode():
    lab = start({100: {}})
    assert succeeds(lab, "drain", node="pve1", pinned="auto", maintenance=True)["maintenance"] == [100]
    assert without_failback(lab) == []


def test_a_weaker_token_returns_the_guests_and_names_their_failback():
    lab = drained({100: {}})
    result = role(lab, "returned", features=WITHOUT_HA)
    assert not result.get("failed") and places(lab) == {100: "pve1"}
    (warning,) = result["warnings"]
    sh(lab, "pve2", warning.partition("run: ")[2])
    role(lab, "returned", features=WITHOUT_HA)
    assert_as_before(lab)


def test_a_token_without_ha_leaves_its_guests_to_the_mode():
    lab = drained({100: {}, 101: {}}, PARTNERS, {"features": WITHOUT_HA})
    assert is_in_maintenance(lab) and without_failback(lab) == []
    foreseen = role(lab, "returned", check=True)
    assert [(row["vmid"], row["action"]) for row in foreseen["guests"]] == [(100, "live"), (101, "live")]
    assert foreseen["changed"] and is_in_maintenance(lab)
    assert role(lab, "returned", features=WITHOUT_HA)["switch"]["migrated"] == 2
    assert_as_before(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["returned", "restored", "abandoned"])
@pytest.mark.parametrize("features", [(), WITHOUT_HA], ids=["root", "token"])
@pytest.mark.plain_cluster("disks")
def test_no_container_returns_to_a_node_without_its_storage(features, state):
    stays = {"ha": False, "disk": "tank:1G"}
    lab = left_to_ha({101: stays, 200: CONTAINER}, stay=["101"])
    away = places(lab)
    with without_storage("nas"):
        lab.advance(60)
        result = role(lab, state, features=features)
        assert "storage nas is not active" in str(result)
        assert places(lab) == away | {101: "pve1"}
        assert is_in_maintenance(lab) == bool(features)
    lab.advance(60)
    if state == "abandoned":
        (left,) = succeeds(lab, "status_info")["left_behind"]
        sh(lab, "pve2", left["remedy"].partition("run: ")[2])
        lab.advance(120)
    else:
        role(lab, "returned", features=features)
    assert_as_before(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("many_guests", [300, 1])
def test_the_balancer_gets_no_node_without_its_storage(many_guests, monkeypatch):
    monkeypatch.setattr(prepare, "MANY_GUESTS", many_guests)
    guests = {100: ONE_REPLICA, 200: CONTAINER | {"node": "pve2"}}
    lab = drained(guests, {"home": prefers("vm:100", "pve1,pve3")}, {"maintenance": True}, datacenter=BALANCED)
    with without_storage("nas"):
        lab.advance(60)
        assert role(lab, "returned")["failure"]["kind"] == "blocked" and is_in_maintenance(lab)
    lab.advance(60)
    assert not role(lab, "returned").get("failed") and not is_in_maintenance(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("rule", "exempt"),
    [(prefers("ct:200", "pve2,pve3", strict=True), None), (prefers("ct:200", "pve1:1,pve2:2"), None), (TIED, "ct:201")],
)
def test_a_guest_that_the_balancer_cannot_send_refuses_no_return(rule, exempt):
    guests = {200: CONTAINER | {"node": "pve2"}} | ({201: CONTAINER | {"node": "pve2"}} if exempt else {})
    lab = start(guests, {"rule": rule})
    if exempt:
        lab.put(f"/cluster/ha/resources/{exempt}", {"auto-rebalance": 0})
    role(lab, "drained", maintenance=True)
    lab.put("/cluster/options", {"crs": "ha=static,ha-auto-rebalance=1"})
    with without_storage("nas"):
        lab.advance(60)
        assert not role(lab, "returned").get("failed") and not is_in_maintenance(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize(("guest", "features"), [({}, WITHOUT_HA), (ONE_REPLICA, ())], ids=["mode", "failback"])
def test_a_return_waits_for_a_node_that_reboots(guest, features):
    lab = drained({100: guest}, options={"features": features})
    lab.first_node = "pve2"
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.cluster.power_on(lab.cluster.nodes["pve1"])
    assert not role(lab, "returned", features=features).get("failed")
    assert_as_before(lab)


@pytest.mark.plain_cluster("disks")
def test_a_refused_return_starts_what_it_can_and_names_the_guests_that_stay_off():
    guests = {101: {}, 102: {"disk": "tank:1G"}, 103: {}, 104: {"ha": False}, 200: CONTAINER}
    rules = {"home": prefers("vm:101,ct:200"), "only": prefers("vm:102,vm:103", strict=True)}
    lab = left_to_ha(guests, rules, stay=["101-104"])
    with without_storage("nas"):
        lab.advance(60)
        refusal = role(lab, "returned", features=(*WITHOUT_HA, "everyday"))["msg"]
    assert "Until then, these stay off: 101 vm101, 103 vm103." in refusal and "104 vm104" in refusal
    assert places(lab).keys() == {102, 200} and places(lab)[102] == "pve1" and is_in_maintenance(lab)


def test_a_return_that_cannot_end_the_mode_starts_the_guests_without_ha():
    lab = drained({100: {}, 101: {"ha": False}}, options={"stay": ["101"]}, release=9.1)
    assert role(lab, "returned", shells=False)["failed"] and places(lab)[101] == "pve1"


def test_no_advice_ends_the_mode_of_a_drain_by_hand():
    lab = drained({100: {}})
    refusal = task(lab, "migrate", guest="100", target="pve1")["msg"]
    assert "finish the drain of pve1" in refusal and "ha-manager" not in refusal


@pytest.mark.many_cases
def test_failback_stays_off_while_the_guests_node_is_silent():
    lab = drained({100: ONE_REPLICA})
    lab.cluster.cut_off(lab.cluster.nodes["pve3"])
    lab.advance(10)
    role(lab, "restored", exclude=["100"])
    assert without_failback(lab) == [100]


@pytest.mark.many_cases
def test_a_second_drain_keeps_the_home_of_a_guest_without_failback():
    lab = drained({200: CONTAINER})
    with without_storage("nas"):
        lab.advance(60)
        role(lab, "restored")
        role(lab, "drained", maintenance=True)
    lab.advance(60)
    role(lab, "returned")
    assert_as_before(lab)


def test_no_guest_is_left_to_the_mode_while_a_recovery_keeps_its_data():
    lab = kill(start({100: ONE_REPLICA}, {"home": prefers("vm:100", "pve1,pve3", strict=True)}), seconds=400)
    recover(lab)
    bring_back(lab)
    result = task(lab, "drain", of_action={"mode": ModeOptions(wanted=True)}, node="pve3", pinned="skip")
    lab.advance(120)
    assert "over the data" in result["msg"] and places(lab) == {100: "pve3"}


def test_failback_waits_for_a_node_that_is_off():
    lab = drained({100: ONE_REPLICA})
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.advance(300)
    role(lab, "returned")
    assert without_failback(lab) == [100]


@pytest.mark.many_cases
@pytest.mark.parametrize("drain", [drained, left_to_ha])
def test_an_excluded_guest_stays_away(drain):
    lab = drain({100: {}, 101: {}})
    assert not role(lab, "returned", exclude=["101"]).get("failed")
    assert places(lab)[100] == "pve1" != places(lab)[101]
    role(lab, "returned")
    assert_as_before(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("options", [{"max_down": {"dns": 1}}, {"parallel_target": 1}], ids=str)
@pytest.mark.parametrize("drain", [drained, left_to_ha])
def test_guests_take_turns_as_the_options_say(drain, options):
    lab = drain({200: CONTAINER | {"tags": "dns"}, 201: CONTAINER | {"tags": "dns"}})
    assert not role(lab, "returned", **options).get("failed")
    assert_as_before(lab)
    first, second = sorted(tasks(lab, "vzmigrate"), key=lambda item: item.starttime)[2:]
    assert second.starttime >= first.endtime


@pytest.mark.many_cases
@pytest.mark.parametrize("options", [{"max_pause": "1s"}, {"parallel_cluster": 1}], ids=str)
def test_a_limit_that_a_token_cannot_keep_is_a_warning(options):
    lab = start({100: {}, 101: {}})
    for state in ("drained", "returned"):
        result = role(lab, state, pinned="auto", require_empty=True, features=WITHOUT_HA, **options)
        (found,) = (item for item in result["findings"] if item["id"] == "ha-ignores-limits")
        assert found["evidence"]["options"] == list(options)
    assert_as_before(lab)


@pytest.mark.parametrize("options", [{"exclude": ["200"]}, {"max_down": {"dns": 1}}], ids=str)
def test_harm_that_a_token_cannot_prevent_is_refused(options):
    lab = left_to_ha({200: CONTAINER | {"tags": "dns"}, 201: CONTAINER | {"tags": "dns"}})
    result = role(lab, "returned", features=WITHOUT_HA, **options)
    assert result["failure"]["kind"] == "blocked" and is_in_maintenance(lab)


def test_a_task_of_the_users_own_leaves_the_mode_alone():
    lab = drained({100: {}})
    succeeds(lab, "drain", node="pve1", state="returned")
    lab.advance(120)
    assert is_in_maintenance(lab)


@pytest.mark.parametrize("release", [9.1, 9.3])
def test_a_mode_without_a_record_only_ends_on_request(release):
    lab = start({100: {}}, release=release)
    sh(lab, "pve2", "ha-manager crm-command node-maintenance enable pve1")
    lab.advance(120)
    role(lab, "restored")
    assert is_in_maintenance(lab)
    assert role(lab, "returned", maintenance=True)["changed"]
    assert_as_before(lab)


@pytest.mark.many_cases
def test_a_guest_that_two_drains_have_migrated_gets_its_failback_at_home():
    lab = drained({100: ONE_REPLICA | {"replicate": ["pve2", "pve3"]}}, nodes=["pve1", "pve2", "pve3", "pve4"])
    second = places(lab)[100]
    succeeds(lab, "drain", node=second, to=[node for node in ("pve2", "pve3") if node != second])
    role(lab, "returned")
    succeeds(lab, "drain", node=second, state="returned")
    assert_as_before(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("rules", [None, PARTNERS], ids=["alone", "partner"])
@pytest.mark.parametrize(("running", "stopped", "state"), [(100, 101, "stopped"), (101, 100, "disabled")])
def test_maintenance_mode_is_not_said_to_migrate_a_stopped_guest(running, stopped, state, rules):
    lab = start({running: {}, stopped: {"ha": {"state": state}, "running": False}}, rules)
    result = role(lab, "drained", pinned="auto", require_empty=True, features=WITHOUT_HA)
    assert lab.cluster.guest(stopped).node == "pve1" != lab.cluster.guest(running).node
    assert [move["vmid"] for move in result["moves"]] == [running]
    assert result["empty"] and result["switch"]["migrated"] == 1
    assert [(row["vmid"], row["fate"]) for row in result["left"]] == [(stopped, "stays")]
    assert "maintenance mode only migrates running guests" in result["left"][0]["why"]
    assert not role(lab, "returned").get("failed")
    assert places(lab) == {running: "pve1"} and not is_in_maintenance(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("options", [{}, {"max_pause": "1s"}], ids=["by HA", "on request"])
@pytest.mark.parametrize(("running", "stopped"), [(100, 101), (101, 100)])
@pytest.mark.parametrize("drain", [drained, left_to_ha])
def test_a_guest_returns_to_its_stopped_partner(drain, running, stopped, options):
    lab = drain({running: {}, stopped: {"ha": {"state": "stopped"}, "running": False}}, PARTNERS)
    assert role(lab, "returned", **options)["left"] == []
    assert places(lab) == {running: "pve1"} and without_failback(lab) == []
    assert succeeds(lab, "status_info")["work"] == []


@pytest.mark.many_cases
@pytest.mark.parametrize("drain", [drained, left_to_ha])
def test_a_return_on_request_takes_a_partner_along_that_was_stopped_meanwhile(drain):
    lab = drain({100: {}, 101: {}}, PARTNERS)
    sh(lab, "pve3", "ha-manager set vm:101 --state stopped")
    lab.advance(120)
    assert role(lab, "returned", max_pause="1s")["left"] == []
    assert places(lab) == {100: "pve1"} and lab.cluster.guest(101).node == "pve1"
    assert without_failback(lab) == [] and succeeds(lab, "status_info")["work"] == []


def test_a_guest_that_ha_brings_back_must_pass_its_health_check():
    def fails_at_home(_proofs, _session, guests, **_options):
        return [guest for guest in guests if places(lab)[guest.vmid] == "pve1"]

    lab = left_to_ha({100: {}})
    with mock.patch.object(Proofs, "read", fails_at_home):
        result = role(lab, "returned", proof="true")
    assert result.get("failed") and "on pve1 fails" in result["msg"]


@pytest.mark.parametrize(
    ("ends_by_hand", "said"),
    [(False, "vm:101 did not come back to pve1: they are stopped"), (True, "is on pve3, not on pve1")],
)
@pytest.mark.many_cases
def test_a_guest_that_was_stopped_while_ha_had_it_away_is_named(ends_by_hand, said):
    lab = left_to_ha({100: {}, 101: {}})
    sh(lab, "pve3", "ha-manager set vm:101 --state stopped")
    lab.advance(120)
    if ends_by_hand:
        sh(lab, "pve3", "ha-manager crm-command node-maintenance disable pve1")
        lab.advance(300)
    (warning,) = role(lab, "returned")["warnings"]
    assert said in warning and "101" in warning and "100" not in warning


@pytest.mark.many_cases
@pytest.mark.parametrize(("state", "check"), [("returned", False), ("returned", True), ("restored", False)])
@pytest.mark.parametrize("fails", [True, False])
def test_a_guest_that_ha_has_recovered_from_the_drained_node_is_named(fails, state, check):
    guests = {100: {}, 101: {"name": "rests", "ha": {"state": "stopped"}, "running": False}}
    lab = drained(guests, options={"stopped": False, "maintenance": False})
    if fails:
        kill(lab)
        lab.advance(400)
        bring_back(lab)
    named = [warning.partition(",")[0] for warning in role(lab, state, check=check)["warnings"]]
    assert named == ([f"101 rests is on {lab.cluster.guest(101).node}"] if fails else [])


@pytest.mark.many_cases
def test_a_finished_return_does_not_fail_because_it_cannot_name_who_stays_away():
    lab = left_to_ha({100: {}, 101: {"ha": {"state": "stopped"}, "running": False}})
    assert role(lab, "returned", check=True)["warnings"] == []
    with mock.patch.object(staying_away, "read_resources", side_effect=MobilityError("No answer.")):
        result = role(lab, "returned")
    assert not result.get("failed")
    assert result["warnings"] == ["It is unknown whether other guests of pve1 stay away: No answer."]
