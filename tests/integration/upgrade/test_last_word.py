# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An upgrade ends with each guest at home, whatever HA's rules are, or it fails and says where the guest is."""

import pytest

from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.ha_rules import PARTNERS, places, prefers, tasks, without_failback
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.witness.limits import most_at_once

DONGLE = {"usb0": "host=1234:5678"}


def start(guests, ha=None, **more):
    layout = {
        "node_defaults": {"release": 9.1, "upgrade": 9.2},
        "nodes": ["pve1", "pve2", "pve3"],
        "guest_defaults": {"node": "pve1", "disk": "shared:1G", "ha": True},
        "guests": guests,
        "ha": {"master": "pve2"} | (ha or {}),
    }
    lab = Lab.from_dict(layout | more)
    lab.advance(120)
    return lab


def upgrade(lab, **options):
    with scratch(), connected(lab):
        return Job(lab, **{"pinned": "auto", "homing": "end", "nodes": ["pve1"]} | options).run()


def once(wanted, deed):
    waiting = [deed]
    return lambda step, _node: step == wanted and waiting and waiting.pop()()


@pytest.mark.many_cases
def test_a_partner_that_inherits_the_preference_is_held_too():
    lab = start({100: {}, 101: {}, 102: DONGLE}, {"rules": PARTNERS})
    assert upgrade(lab).error == ""
    assert set(places(lab).values()) == {"pve1"} and without_failback(lab) == []
    assert len(tasks(lab, "qmigrate")) == 4


@pytest.mark.many_cases
@pytest.mark.parametrize(("running", "stopped"), [(100, 101), (101, 100)])
def test_a_stopped_partner_leaves_and_returns_as_planned(running, stopped):
    guests = {running: {}, stopped: {"ha": {"state": "stopped"}, "running": False}}
    lab = start(guests, {"rules": PARTNERS})
    job = upgrade(lab, nodes=[])
    assert job.error == "" and places(lab) == {running: "pve1"}
    assert [move.guest for move in job.planned.moves] == [100, 101, 100, 101]
    assert len(tasks(lab, "qmigrate")) == 4 and lab.cluster.guest(stopped).node == "pve1"


@pytest.mark.many_cases
def test_guests_with_a_preferred_node_take_turns():
    lab = start({100: {}, 101: {}, 102: {}}, {"rules": {"home": prefers("vm:100,vm:101,vm:102")}})
    assert upgrade(lab, parallel=1, parallel_target=1).error == ""
    assert most_at_once(lab.cluster, lambda _task: "cluster") == 1
    assert set(places(lab).values()) == {"pve1"} and without_failback(lab) == []


@pytest.mark.many_cases
@pytest.mark.parametrize("running", [True, False])
def test_a_partner_without_failback_comes_along_to_the_preferred_node(running):
    partner = {"ha": {"state": "started" if running else "stopped", "failback": False}, "running": running}
    lab = start({100: partner, 101: {}}, {"rules": PARTNERS})
    assert upgrade(lab, nodes=[], homing="never").error == ""
    assert lab.cluster.guest(100).node == places(lab)[101] == "pve1"
    assert without_failback(lab) == [100]


@pytest.mark.many_cases
def test_a_return_against_the_priorities_of_a_group_waits_for_the_last_node():
    groups = {"home": {"nodes": "pve1:2,pve2:1,pve3:1", "nofailback": True}}
    lab = start({100: {"node": "pve2", "ha": {"group": "home"}}}, {"groups": groups}, node_defaults={"release": 8.4})
    job = upgrade(lab, nodes=[], major=True, homing="each", order=["pve1", "pve2", "pve3"])
    assert job.error == "" and job.planned.stays == ()
    assert places(lab) == {100: "pve2"} and tasks(lab, "qmshutdown") == []


@pytest.mark.many_cases
@pytest.mark.parametrize("step", ["finish_installation", "allow_restarts"])
def test_no_run_is_done_while_ha_has_a_staying_guest_elsewhere(step):
    lab = start({101: DONGLE})

    def power_cut():
        lab.advance(600)
        lab.cluster.power_off(lab.cluster.nodes["pve1"])
        lab.advance(300)
        lab.cluster.power_on(lab.cluster.nodes["pve1"])
        lab.advance(300)

    assert upgrade(lab, before_step=once(step, power_cut)).error
    assert f"101 vm101 on {places(lab)[101]}" in upgrade(lab).error
    assert upgrade(lab, accept_checks=["guests"]).error == ""


@pytest.mark.runs_twice
@pytest.mark.many_cases
def test_a_second_copy_is_named_and_left_running():
    lab = start({101: DONGLE})
    cluster, node = lab.cluster, lab.cluster.nodes["pve1"]

    def lose_cluster_without_watchdog():
        cluster.ha.lrms["pve1"].request_stop()
        while cluster.ha.lrms["pve1"].state != "ended":
            lab.advance(0.5)
        cluster.ha.restart_lrm(node)
        while cluster.ha.lrm_status["pve1"].mode != "active":
            lab.advance(0.5)
        cluster.cut_off(node)
        lab.advance(240)
        cluster.reconnect(node)
        lab.advance(60)

    for job in (upgrade(lab, before_step=once("finish_installation", lose_cluster_without_watchdog)), upgrade(lab)):
        assert f"has it on {cluster.guest(101).node}, and a second copy runs on pve1" in job.error
    assert 101 in node.running


@pytest.mark.many_cases
def test_it_stays_open_while_ha_fences_the_home_of_a_guest():
    lab = start({100: {}})

    def fence():
        # Up again for corosync, but not yet for HA.
        lab.cluster.ha.status.node_status["pve1"] = "fence"

    assert "100 vm100 cannot return to pve1 yet" in upgrade(lab, before_step=once("complete", fence)).error
    assert len(succeeds(lab, "status_info")["work"]) == 1
    lab.cluster.ha.status.node_status["pve1"] = "online"
    lab.advance(60)
    assert upgrade(lab).error == "" and places(lab) == {100: "pve1"}


@pytest.mark.many_cases
def test_the_way_home_fills_no_node():
    guests = {}
    for number in (1, 2, 3):
        guests[100 + number] = {"node": f"pve{number}", "memory": "8G", "memory_used": "6G", "ha": False}
        guests[110 + number] = {"node": f"pve{number}", "memory": "16G", "memory_used": "12G", "ha": False}
    lab = start(guests, node_defaults={"release": 9.1, "upgrade": 9.2, "memory": "32G"})
    text = upgrade(lab, nodes=[], check=True).text
    assert int(text.partition("Peak memory: ")[2].split()[0]) <= 90


@pytest.mark.many_cases
def test_the_balancer_is_off_between_the_nodes_but_not_in_a_pause():
    crs = {"ha": "static", "ha-auto-rebalance": 1}
    lab = start({100: {}}, node_defaults={"release": 9.2, "upgrade": 9.3}, datacenter={"crs": crs})
    seen = []

    def look(step, _node):
        if step == "begin_round":
            seen.append("ha-auto-rebalance=1" in lab.cluster.options()["crs"])

    assert upgrade(lab, nodes=[], max_nodes=2, before_step=look).error == ""
    assert seen[:2] == [True, False] and "ha-auto-rebalance=1" in lab.cluster.options()["crs"]
