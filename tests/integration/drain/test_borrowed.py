# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A drain names what it borrows from HA, and each way to end it gives that back."""

from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain import restore
from tests.helpers.by_token import session_of, sh, succeeds, task
from tests.helpers.ha_rules import places, prefers, tasks, together, without_failback
from tests.helpers.inprocess import Killed
from tests.helpers.lab_host import LabHost
from tests.helpers.recovery_case import bring_back, kill, recover
from tests.helpers.wire import scratch
from tests.integration.drain.role_case import (
    BALANCED,
    CONTAINER,
    WITHOUT_HA,
    assert_as_before,
    drained,
    is_balanced,
    is_in_maintenance,
    role,
    start,
    without_storage,
)

AUTO = {"pinned": "auto", "require_empty": True}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def pair_and_slow_starts():
    """The balancer wants the pair on the empty node, while the return still starts the guests that stayed."""
    guests = {110: {"memory": "8G"}, 210: CONTAINER | {"memory": "8G"}}
    guests |= {vmid: {"node": f"pve{2 + vmid % 2}", "ha": False, "memory": "8G"} for vmid in range(120, 124)}
    guests |= {vmid: {"ha": False, "usb0": "host=1234:5678", "startup": f"order={vmid},up=60"} for vmid in (130, 131)}
    rules = {"home": prefers("vm:110"), "pair": together("vm:110,ct:210")}
    return drained(guests, rules, datacenter=BALANCED)


def drained_pair(failback=1):
    """The balancer wants the pair on the empty node."""
    guests = {110: {"memory": "8G"}, 210: CONTAINER | {"memory": "8G", "ha": {"failback": failback}}}
    guests |= {vmid: {"node": f"pve{2 + vmid % 2}", "ha": False, "memory": "8G"} for vmid in range(120, 124)}
    return drained(guests, {"home": prefers("vm:110"), "pair": together("vm:110,ct:210")}, datacenter=BALANCED)


def end_mode(lab, **options):
    return succeeds(lab, "node_maintenance", node="pve1", state="inactive", **options)


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["returned", "restored", "abandoned"])
def test_the_balancer_reboots_no_vm_on_the_way_back(state):
    lab = pair_and_slow_starts()
    assert not role(lab, state).get("failed")
    assert places(lab)[110] == places(lab)[210] == "pve1" and is_balanced(lab)
    assert [item for item in tasks(lab, "qmshutdown", "qmstop") if item.id == "110"] == []


@pytest.mark.many_cases
def test_a_killed_return_is_finished_with_its_balancer():
    lab = pair_and_slow_starts()
    with mock.patch.object(restore.DrainRun, "run", side_effect=Killed), pytest.raises(Killed):
        role(lab, "returned")
    lab.advance(600)
    assert not is_balanced(lab) and places(lab)[110] != "pve1"
    assert not role(lab, "returned").get("failed")
    assert places(lab)[110] == "pve1" and is_balanced(lab) and without_failback(lab) == []


def advice_on_the_balancer(result):
    (found,) = (item for item in result["findings"] if item["id"] == "ha-auto-rebalance")
    return found["remedy"]


def test_a_plan_only_advises_turning_off_a_balancer_that_the_drain_leaves_on():
    lab = start({100: {}}, datacenter=BALANCED)
    assert advice_on_the_balancer(role(lab, "drained", check=True, **AUTO)).startswith("nothing to do")
    assert advice_on_the_balancer(role(lab, "drained", maintenance=False, check=True, **AUTO)).startswith("turn off")


@pytest.mark.many_cases
def test_a_drain_names_its_failback_and_a_failure_also_the_balancer():
    lab = start({100: {}, 101: {"ha": False, "disk": "tank:200G"}}, datacenter=BALANCED)
    failed = role(lab, "drained", timeout="40s", **AUTO)
    assert not is_balanced(lab) and "failback of vm:100" in failed["msg"] and "ha-auto-rebalance" in failed["msg"]
    (warning,) = role(lab, "drained", **AUTO)["warnings"]
    assert is_balanced(lab) and "failback of vm:100" in warning and "ha-auto-rebalance" not in warning


@pytest.mark.parametrize("release", [8.4, 9.3])
@pytest.mark.many_cases
def test_node_maintenance_brings_the_guests_home(release):
    group = {"ha": {"master": "pve3", "groups": {"home": {"nodes": "pve1"}}}} if release < 9 else {}
    guest = {"ha": {"group": "home"}} if group else {}
    lab = start({100: guest, 200: CONTAINER | guest}, release=release, **group)
    assert not role(lab, "drained", **AUTO).get("failed") and without_failback(lab) == [100, 200]
    shell = {"of_action": {"host": LabHost(lab.cluster, "pve2")}}
    assert end_mode(lab, check=True, **shell)["changed"] and without_failback(lab) == [100, 200]
    result = end_mode(lab, **shell)
    assert places(lab) == {100: "pve1", 200: "pve1"} and without_failback(lab) == []
    assert sorted(move["vmid"] for move in result["moves"]) == [100, 200] and result["warnings"] == []
    assert not end_mode(lab, **shell)["changed"]
    assert not role(lab, "returned").get("failed")
    assert_as_before(lab)


@pytest.mark.parametrize("limit", [{"max_down": {"dns": 1}}, {"proof": "true"}], ids=str)
@pytest.mark.many_cases
def test_node_maintenance_leaves_guests_with_a_budget_or_a_proof_to_the_return(limit):
    guest = {"type": "ct", "tags": ["dns"]} if "max_down" in limit else {"agent": True}
    lab = drained(dict.fromkeys((200, 201), guest), options=limit)
    warnings = end_mode(lab)["warnings"]
    lab.advance(300)
    assert without_failback(lab) == [200, 201] and "pve1" not in places(lab).values() and not is_in_maintenance(lab)
    assert next(iter(limit)) in warnings[0] and not any("node_maintenance" in text for text in warnings)
    assert not role(lab, "returned", **limit).get("failed")
    assert_as_before(lab)


@pytest.mark.many_cases
def test_node_maintenance_ignores_a_budget_that_none_of_the_guests_belongs_to():
    lab = drained({100: {}, 130: {"node": "pve2", "ha": False, "tags": ["dns"]}}, options={"max_down": {"dns": 1}})
    assert end_mode(lab)["warnings"] == []
    lab.advance(300)
    assert places(lab)[100] == "pve1" and without_failback(lab) == []


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("limit", "is_named"), [({"parallel": 1}, True), ({"max_pause": "1s"}, True), ({"parallel": 2}, False)], ids=str
)
def test_node_maintenance_names_the_other_limits_that_ha_does_not_obey(limit, is_named):
    lab = drained({100: {}, 101: {}}, options=limit)
    warnings = end_mode(lab)["warnings"]
    assert places(lab) == {100: "pve1", 101: "pve1"} and without_failback(lab) == []
    assert [f"not obey {next(iter(limit))}" in text for text in warnings] == ([True] if is_named else [])
    role(lab, "returned")
    assert_as_before(lab)


def test_node_maintenance_gives_back_after_the_mode_was_ended_by_hand():
    lab = drained({100: {}})
    sh(lab, "pve2", "ha-manager crm-command node-maintenance disable pve1")
    lab.advance(120)
    assert end_mode(lab)["changed"]
    lab.advance(120)
    assert places(lab) == {100: "pve1"}


def test_node_maintenance_sends_no_container_to_a_node_without_its_storage():
    lab = drained({200: CONTAINER})
    with without_storage("nas"):
        lab.advance(60)
        assert "storage nas is not active" in end_mode(lab)["warnings"][0]
        assert without_failback(lab) == [200] and len(tasks(lab, "vzmigrate")) == 1


@pytest.mark.many_cases
def test_node_maintenance_with_a_weaker_token_ends_the_mode_and_names_the_failback():
    lab = drained({100: {}})
    warnings = end_mode(lab, features=WITHOUT_HA)["warnings"]
    assert without_failback(lab) == [100] and any("failback" in text for text in warnings)
    lab.advance(30)
    assert not is_in_maintenance(lab)


@pytest.mark.many_cases
def test_node_maintenance_leaves_what_protects_the_data_of_a_recovery():
    guests = {100: {"disk": "tank:1G", "replicate": ["pve2", "pve3"]}}
    lab = drained(guests, {"home": prefers("vm:100", "pve1:3,pve2:2")})
    assert places(lab) == {100: "pve2"}
    kill(lab, "pve2", seconds=400)
    session = session_of(lab)
    recover(lab, node="pve2", powered_off=["pve2"], session=session, host=LabHost(lab.cluster, "pve3"))
    bring_back(lab, "pve2")
    task(lab, "node_maintenance", node="pve1", state="inactive")
    lab.advance(300)
    assert without_failback(lab) == [100] and places(lab) == {100: "pve3"}


def test_node_maintenance_sends_no_guest_home_by_way_of_another_node():
    lab = drained({200: CONTAINER}, {"home": prefers("ct:200", "pve1:3,pve2:2")})
    sh(lab, "pve2", "ha-manager crm-command relocate ct:200 pve3")
    lab.advance(120)
    assert places(lab) == {200: "pve3"}
    assert end_mode(lab)["warnings"] == []
    lab.advance(300)
    assert places(lab) == {200: "pve1"} and len(tasks(lab, "vzmigrate")) == 3


@pytest.mark.many_cases
def test_node_maintenance_leaves_no_choice_of_nodes_to_ha():
    guests = {100: {"disk": "tank:1G", "replicate": ["pve3"]}}
    lab = drained(guests, {"home": prefers("vm:100", "pve1,pve2")})
    assert "may choose pve2" in end_mode(lab)["warnings"][0]
    lab.advance(300)
    assert places(lab) == {100: "pve3"}
    assert not role(lab, "returned").get("failed")
    assert_as_before(lab)


def test_node_maintenance_splits_no_partners():
    guests = {100: {}, 101: {"ha": {"failback": 0}}}
    lab = drained(guests, {"home": prefers("vm:100"), "pair": together("vm:100,vm:101")})
    assert "would stay behind" in end_mode(lab)["warnings"][0]
    assert not role(lab, "returned").get("failed")
    assert places(lab) == {100: "pve1", 101: "pve1"} and without_failback(lab) == [101]


@pytest.mark.many_cases
def test_a_role_that_cannot_use_the_mode_pauses_the_balancer_until_the_return():
    others = {vmid: {"node": f"pve{2 + vmid % 2}", "ha": False, "memory": "8G"} for vmid in range(120, 124)}
    lab = start({100: {"memory": "8G"}, 101: {"memory": "1G"}} | others, datacenter=BALANCED)
    result = role(lab, "drained", exclude=["101"], **AUTO)
    lab.advance(900)
    assert not is_in_maintenance(lab) and places(lab)[100] != "pve1"
    assert ["ha-auto-rebalance" in text for text in result["warnings"]] == [True]
    assert not role(lab, "returned").get("failed")
    assert places(lab)[100] == "pve1" and is_balanced(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("seconds", [0, 10, 20])
@pytest.mark.parametrize(("failback", "wait"), [(1, True), (0, True), (0, False)])
def test_node_maintenance_lets_the_balancer_reboot_no_vm(failback, wait, seconds):
    lab = drained_pair(failback)
    lab.advance(seconds)
    warnings = end_mode(lab, wait=wait)["warnings"]
    lab.advance(300)
    assert tasks(lab, "qmshutdown", "qmstop") == []
    assert is_balanced(lab) == bool(failback) != any("ha-auto-rebalance" in text for text in warnings)
    assert not role(lab, "returned").get("failed")
    assert places(lab)[110] == places(lab)[210] == "pve1" and is_balanced(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("seconds", range(200, 230, 5))
def test_node_maintenance_follows_the_guests_home_to_a_node_that_still_boots(seconds):
    lab = drained_pair()
    kill(lab, "pve1", seconds)
    bring_back(lab, "pve1", 1)
    result = end_mode(lab)
    assert sorted(move["vmid"] for move in result["moves"]) == [110, 210] and result["warnings"] == []
    assert places(lab)[110] == places(lab)[210] == "pve1" and is_balanced(lab)
    assert tasks(lab, "qmshutdown", "qmstop") == []


@pytest.mark.many_cases
@pytest.mark.parametrize("seconds", [200, 210, 220])
@pytest.mark.parametrize("booted_s", [1, 300])
def test_failback_gets_its_turn_before_the_balancer_is_resumed(seconds, booted_s):
    lab = drained_pair()
    kill(lab, "pve1", seconds)
    end_mode(lab, wait=False)
    bring_back(lab, "pve1", booted_s)
    assert end_mode(lab)["changed"]
    lab.advance(300)
    assert places(lab)[110] == places(lab)[210] == "pve1" and is_balanced(lab)
    assert tasks(lab, "qmshutdown", "qmstop") == []


@pytest.mark.parametrize("by_module", [True, False])
@pytest.mark.many_cases
def test_the_balancer_stays_paused_with_a_failback_that_is_not_given_back(by_module):
    lab = drained_pair()
    result = end_mode(lab, features=WITHOUT_HA) if by_module else role(lab, "abandoned", exclude=["210"])
    lab.advance(300)
    assert 210 in without_failback(lab) and tasks(lab, "qmshutdown", "qmstop") == []
    assert not is_balanced(lab) and any("ha-auto-rebalance" in text for text in result["warnings"])


def test_node_maintenance_gives_failback_back_only_when_the_node_is_there():
    lab = drained({200: CONTAINER})
    kill(lab, "pve1", seconds=400)
    began = lab.cluster.engine.now
    result = task(lab, "node_maintenance", node="pve1", state="inactive", timeout="120s")
    assert result["failed"] and lab.cluster.engine.now - began < 150
    assert without_failback(lab) == [200] and "failback" in result["warnings"][0]
    bring_back(lab, "pve1")
    end_mode(lab)
    lab.advance(200)
    assert places(lab) == {200: "pve1"}


@pytest.mark.many_cases
@pytest.mark.parametrize("end", ["returned", "abandoned", "node_maintenance"])
def test_the_last_of_two_drains_resumes_the_balancer(end):
    guests = {100: {}, 101: {}, 102: {"node": "pve2"}, 103: {"node": "pve2"}}
    rules = {"one": prefers("vm:100,vm:101"), "two": prefers("vm:102,vm:103", "pve2")}
    lab = start(guests, rules, datacenter=BALANCED, nodes=["pve1", "pve2", "pve3", "pve4"])
    for node, staying in (("pve1", "101"), ("pve2", "103")):
        role(lab, "drained", node=node, exclude=[staying], targets=["pve3", "pve4"], **AUTO)
    assert any("ha-auto-rebalance" in text for text in role(lab, "returned")["warnings"]) and not is_balanced(lab)
    if end == "node_maintenance":
        succeeds(lab, end, node="pve2", state="inactive")
    else:
        role(lab, end, node="pve2")
    assert is_balanced(lab)
    assert "pve1" not in [work["subject"] for work in succeeds(lab, "status_info")["work"]]


def test_a_pause_that_was_refused_is_not_named_as_borrowed_and_advises_no_accept():
    nodes = ["pve1", "pve2", "pve3", "pve4"]
    lab = start({100: {}, 101: {}}, release=9.2, datacenter=BALANCED, nodes=nodes)
    kill(lab, "pve4", seconds=300)
    warnings = role(lab, "drained", exclude=["101"], **AUTO)["warnings"]
    assert is_balanced(lab) and any("cannot be paused" in text for text in warnings)
    assert not any("has turned off" in text and "balancer" in text for text in warnings)
    assert not any("accept release-unproven" in text for text in warnings)


def test_no_plan_promises_a_pause_that_will_be_refused():
    lab = start({100: {}}, release=9.2, datacenter=BALANCED, nodes=["pve1", "pve2", "pve3", "pve4"])
    assert advice_on_the_balancer(role(lab, "drained", check=True, **AUTO)).startswith("nothing to do")
    assert is_balanced(lab)
    kill(lab, "pve4", seconds=300)
    assert advice_on_the_balancer(role(lab, "drained", check=True, **AUTO)).startswith("turn off")
    role(lab, "drained", **AUTO)
    assert any("cannot be paused" in text for text in role(lab, "returned", check=True)["warnings"])


@pytest.mark.many_cases
def test_status_names_maintenance_mode_only_until_it_has_ended():
    lab = drained({100: {}})
    line = "  In HA maintenance mode: pve1"
    assert line in succeeds(lab, "status_info")["lines"]
    end_mode(lab)
    assert line not in succeeds(lab, "status_info")["lines"]


def test_check_mode_of_node_maintenance_foresees_that_the_balancer_is_resumed():
    lab = start({100: {}}, release=9.2, datacenter=BALANCED)
    assert not role(lab, "drained", shells=False, **AUTO).get("failed") and not is_balanced(lab)
    shell = {"of_action": {"host": LabHost(lab.cluster, "pve2")}}
    assert end_mode(lab, check=True, **shell)["warnings"] == [] and not is_balanced(lab)
    assert end_mode(lab, **shell)["warnings"] == [] and is_balanced(lab)
