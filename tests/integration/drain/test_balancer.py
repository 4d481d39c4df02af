# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA's balancer reboots no VM beside a drain or a return, and is on afterwards."""

from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain import drain, restore, way_out
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import DrainRequest, ModeOptions
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from tests.helpers.by_token import succeeds, task
from tests.helpers.ha_rules import places, prefers, tasks, together
from tests.helpers.inprocess import Killed, LabSession
from tests.helpers.inprocess import together as at_once
from tests.helpers.recovery_case import kill, recover
from tests.helpers.wire import scratch
from tests.integration.drain.role_case import BALANCED, CONTAINER, drained, is_balanced, role, start, without_storage

PAIR = {100: {"memory": "8G"}, 200: CONTAINER | {"memory": "8G"}}
BALLAST = {vmid: {"node": f"pve{2 + vmid % 2}", "ha": False, "memory": "8G"} for vmid in range(120, 124)}
SLOW_COPY = {130: {"ha": False, "disk": "tank:200G", "memory": "1G"}}
SLOW_STARTS = {vmid: {"ha": False, "usb0": "host=1234:5678", "startup": f"order={vmid},up=60"} for vmid in (130, 131)}
NO_PREFERENCE = {"nodes": prefers("vm:100,ct:200", "pve1,pve2", strict=True), "pair": together("vm:100,ct:200")}
PREFERENCE = {"home": prefers("vm:100"), "pair": together("vm:100,ct:200")}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(more, rules=NO_PREFERENCE, **options):
    return start(PAIR | BALLAST | more, rules, datacenter=BALANCED, **options)


def reboots(lab):
    return [item for item in tasks(lab, "qmshutdown", "qmstop") if item.id == "100"]


@pytest.mark.many_cases
def test_a_drain_with_the_mode_pauses_it_beside_a_slow_copy():
    lab = cluster(SLOW_COPY)
    assert role(lab, "drained", maintenance=True)["warnings"] == []
    assert reboots(lab) == [] and len(tasks(lab, "vzshutdown")) == 1 and is_balanced(lab)


@pytest.mark.many_cases
def test_a_return_pauses_it_without_borrowed_failback():
    lab = cluster(SLOW_STARTS)
    role(lab, "drained", maintenance=True, pinned="auto")
    assert role(lab, "returned", pinned="auto")["warnings"] == []
    assert reboots(lab) == [] and places(lab)[100] == "pve1" and is_balanced(lab)
    assert succeeds(lab, "status_info")["work"] == []


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["drained", "returned"])
def test_a_failed_task_resumes_it(state):
    lab = cluster(SLOW_COPY)
    if state == "returned":
        role(lab, "drained", maintenance=True)
    result = role(lab, state, maintenance=True, timeout="40s")
    assert result["failure"]["kind"] == "timeout" and is_balanced(lab) and "balancer" not in result["msg"]


@pytest.mark.parametrize("state", ["drained", "returned", "restored", "abandoned"])
def test_each_end_of_a_killed_drain_without_failback_resumes_it(state):
    lab = cluster({})
    with mock.patch.object(way_out, "turn_mode_on", side_effect=Killed), pytest.raises(Killed):
        role(lab, "drained", maintenance=True)
    assert not is_balanced(lab)
    assert not role(lab, state, maintenance=True).get("failed") and is_balanced(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["returned", "abandoned"])
def test_guests_that_it_cannot_reboot_stay_away_with_the_balancer_on(state):
    lab = drained({100: {}, 101: {}}, datacenter=BALANCED)
    warnings = role(lab, state, exclude=["101"])["warnings"]
    assert is_balanced(lab) and not any("ha-auto-rebalance" in text for text in warnings)


@pytest.mark.many_cases
@pytest.mark.parametrize("is_exempt", [False, True])
def test_a_pair_that_stays_away_keeps_it_paused_unless_it_is_exempt(is_exempt):
    lab = cluster({}, PREFERENCE)
    role(lab, "drained", pinned="auto", require_empty=True)
    if is_exempt:
        lab.put("/cluster/ha/resources/vm:100", {"auto-rebalance": 0})
    warnings = role(lab, "returned", exclude=["100", "200"])["warnings"]
    lab.advance(600)
    assert reboots(lab) == [] and is_balanced(lab) == is_exempt
    assert any("ha-auto-rebalance" in text for text in warnings) != is_exempt
    role(lab, "returned")
    assert is_balanced(lab)


def test_a_refused_pause_names_the_vms_that_can_be_rebooted():
    lab = cluster({101: {}}, release=9.2, nodes=["pve1", "pve2", "pve3", "pve4"])
    kill(lab, "pve4", seconds=300)
    (warning,) = role(lab, "drained", maintenance=True)["warnings"]
    assert "100 vm100" in warning and "vm101" not in warning and "auto-rebalance=0" in warning


@pytest.mark.many_cases
def test_a_failed_write_of_the_pause_fails_no_drain():
    lab = cluster({}, faults=[{"match": {"method": "PUT", "path": "/cluster/options"}, "effect": {"status": 500}}])
    result = role(lab, "drained", maintenance=True)
    assert not result.get("failed") and any("cannot be paused" in text for text in result["warnings"])


@pytest.mark.many_cases
def test_a_recovery_that_keeps_no_data_prolongs_no_pause():
    lab = cluster({140: {"node": "pve4", "ha": False}}, nodes=["pve1", "pve2", "pve3", "pve4"])
    kill(lab, "pve4", seconds=400)
    recover(lab, node="pve4", powered_off=["pve4"])
    assert not role(lab, "drained", maintenance=True).get("failed") and is_balanced(lab)


def test_a_vm_that_ha_relocates_is_reported_as_restarted():
    lab = start(PAIR, NO_PREFERENCE)
    lab.post("/cluster/ha/resources/ct:200/relocate", {"node": "pve2"})
    while not reboots(lab):
        lab.advance(1)
    (row,) = (row for row in role(lab, "drained")["moves"] if row["vmid"] == 100)
    assert row["mode"] == "restart" and row["downtime_ms"] > 1000


def containers_that_prefer_the_node():
    guests = dict.fromkeys((200, 201), CONTAINER | {"memory": "8G", "tags": ["dns"]})
    return start(guests | BALLAST, {"home": prefers("ct:200,ct:201")}, datacenter=BALANCED)


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["returned", "abandoned"])
def test_it_stays_paused_while_it_would_take_guests_to_where_they_cannot_start(state):
    lab = containers_that_prefer_the_node()
    role(lab, "drained", pinned="auto", require_empty=True)
    with without_storage("nas"):
        succeeds(lab, "node_maintenance", node="pve1", state="inactive")
        lab.advance(200)
        result = role(lab, state)
        succeeds(lab, "node_maintenance", node="pve1", state="inactive")
        role(lab, "drained", node="pve3", maintenance=False, exclude=["121", "123", "200", "201"])
        lab.advance(900)
    assert not is_balanced(lab) and "it could migrate 200 ct200 back" in " ".join(result["warnings"])
    assert len(tasks(lab, "vzshutdown")) == 2


@pytest.mark.many_cases
@pytest.mark.parametrize("path", ["/nodes/pve1/storage$", "/cluster/ha/resources$", "/lxc/200/config$"])
def test_a_guest_that_cannot_be_checked_keeps_it_paused(path):
    lab = containers_that_prefer_the_node()
    role(lab, "drained", pinned="auto", require_empty=True)
    undo = restore.staying_away_warnings

    def undo_and_fail_reads(*arguments):
        result = undo(*arguments)
        lab.cluster.faults.add({"match": {"method": "GET", "path": path}, "effect": {"status": 500}, "count": 99})
        return result

    with mock.patch.object(restore, "staying_away_warnings", undo_and_fail_reads):
        result = role(lab, "returned", exclude=["200"])
    assert not is_balanced(lab) and "balancer" in str(result)
    lab.cluster.faults.clear()
    assert not role(lab, "returned").get("failed") and is_balanced(lab)


@pytest.mark.many_cases
def test_a_failed_return_with_borrowed_failback_keeps_it_paused():
    lab = containers_that_prefer_the_node()
    role(lab, "drained", pinned="auto", require_empty=True, max_down={"dns": 1})
    assert role(lab, "returned", max_down={"dns": 1}, timeout="35s")["failed"]
    assert not is_balanced(lab)
    lab.advance(300)
    assert not role(lab, "returned", max_down={"dns": 1}).get("failed") and is_balanced(lab)


def returned_without(*vmids):
    lab = containers_that_prefer_the_node()
    role(lab, "drained", pinned="auto", require_empty=True, max_down={"dns": 1})
    role(lab, "returned", max_down={"dns": 1}, exclude=list(vmids))
    assert is_balanced(lab)
    return lab


@pytest.mark.many_cases
def test_an_end_of_the_mode_that_keeps_failback_pauses_it_until_the_next_return():
    lab = returned_without("201")
    result = succeeds(lab, "node_maintenance", node="pve1", state="inactive")
    assert not is_balanced(lab) and any("balancer" in warning for warning in result["warnings"])
    role(lab, "returned", max_down={"dns": 1}, exclude=["201"])
    assert is_balanced(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("unread", [None, "/cluster/ha/rules", "/lxc/20./config$", "/nodes/pve1/storage$"])
def test_the_end_of_the_mode_after_a_partial_return_spares_guests_that_cannot_start(unread):
    lab = returned_without("200", "201")
    succeeds(lab, "node_maintenance", node="pve1", state="active")
    if unread:
        lab.cluster.faults.add({"match": {"method": "GET", "path": unread}, "effect": {"status": 500}, "count": 999})
    with without_storage("nas"):
        task(lab, "node_maintenance", node="pve1", state="inactive")
        lab.advance(900)
    assert not is_balanced(lab) and {200, 201} <= places(lab).keys()


@pytest.mark.many_cases
def test_an_end_of_the_mode_that_does_not_wait_reboots_no_vm_that_stays_away():
    lab = cluster({200: PAIR[200] | {"tags": ["dns"]}}, PREFERENCE)
    role(lab, "drained", maintenance=False, pinned="auto", require_empty=True, max_down={"dns": 1})
    succeeds(lab, "node_maintenance", node="pve1", state="active")
    lab.advance(120)
    role(lab, "returned", maintenance=False, max_down={"dns": 1})
    before = reboots(lab)
    succeeds(lab, "node_maintenance", node="pve1", state="inactive", wait=False)
    lab.advance(900)
    assert reboots(lab) == before and 100 in places(lab)


@pytest.mark.many_cases
def test_a_return_that_can_never_read_the_rules_names_that():
    lab = containers_that_prefer_the_node()
    role(lab, "drained", pinned="auto", require_empty=True)
    succeeds(lab, "node_maintenance", node="pve1", state="active")
    with without_storage("nas"):
        succeeds(lab, "node_maintenance", node="pve1", state="inactive")
        fault = {"match": {"method": "GET", "path": "/cluster/ha/rules"}, "effect": {"status": 500}, "count": 999}
        lab.cluster.faults.add(fault)
        result = role(lab, "returned")
    assert result["failed"] and "/cluster/ha/rules" in result["msg"] and not is_balanced(lab)


def drain_with_mode(lab, node):
    request = DrainRequest(node, mode=ModeOptions(wanted=True))
    return way_out.leave_service(LabSession(lab), request, SILENT, check=False)


def four_nodes():
    guests = {100: {}, 130: {"node": "pve2", "ha": False, "disk": "tank:200G"}}
    guests[101] = {"node": "pve2"}
    nodes = ["pve1", "pve2", "pve3", "pve4"]
    return start(guests, {"nodes": prefers("vm:100,vm:101", ",".join(nodes))}, datacenter=BALANCED, nodes=nodes)


@pytest.mark.many_cases
@pytest.mark.parametrize("switches", [False, True])
def test_only_a_running_drain_that_will_switch_the_mode_prolongs_the_pause(switches):
    lab = four_nodes()

    def slow():
        if switches:
            return drain_with_mode(lab, "pve2")
        return drain.run(LabSession(lab), DrainRequest("pve2"))

    def quick():
        drain_with_mode(lab, "pve1")
        return is_balanced(lab)

    was_on, _result = at_once(lab, quick, slow, apart=5)
    assert was_on is not switches
    assert is_balanced(lab)


@pytest.mark.many_cases
def test_a_return_beside_a_drain_that_keeps_the_pause_owes_nothing():
    guests = {100: {}, 101: {}, 102: {"node": "pve2"}}
    lab = start(guests, {"home": prefers("vm:100,vm:101")}, datacenter=BALANCED, nodes=["pve1", "pve2", "pve3", "pve4"])
    role(lab, "drained", pinned="auto", require_empty=True, exclude=["101"], targets=["pve3"])
    role(lab, "drained", node="pve2", maintenance=True, targets=["pve3", "pve4"])
    assert role(lab, "returned", node="pve2")["changed"]
    assert [work["subject"] for work in succeeds(lab, "status_info")["work"]] == ["pve1"]
    assert not is_balanced(lab)
