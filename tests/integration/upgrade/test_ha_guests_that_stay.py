# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An HA-managed guest that stays in an upgrade is treated like any other, and HA gets it back."""

from __future__ import annotations

from functools import partial

import pytest

from tests.helpers.by_token import succeeds, token_for
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job, MobilityError, killed_when_the_node_takes_over, records
from tests.helpers.wire import connected, scratch
from tests.integration.advice import paste, typed_what_the_census_says, works  # noqa: F401
from tests.integration.drain.ways_case import OTHER_VENDOR, WITH_DONGLE, hardware, start, tasks

MAIL = {"disk": "nas:1G", "memory": "24G", "ha": True, "cpu": "kvm64"}
PREFERRED = {"master": "pve2", "rules": {"home": {"type": "node-affinity", "resources": ["vm:101"], "nodes": ["pve1"]}}}


def cluster(stayer=WITH_DONGLE, others=(), **more):
    guests = {100: stayer | {"ha": True}, 101: MAIL, **dict(others)}
    nodes = {"pve1": {"usb": ["0529:0001"]}, "pve2": {}, "pve3": {}}
    return start(guests, {"link_speed": "1Gbit"}, ha=PREFERRED, nodes=nodes, **more)


def upgrade(lab, **variables):
    with scratch(), connected(lab):
        return Job(lab, **{"pinned": "auto", "nodes": ["pve1"]} | variables).run()


def ha_state(lab):
    return lab.get("/cluster/ha/resources/vm:100", node="pve2").get("state", "started")


def settings(lab):
    return hardware(lab), ha_state(lab), dict(lab.cluster.config(lab.cluster.guest(100)).current)


def off_s(lab):
    return tasks(lab, "qmstart", 100)[-1]["endtime"] - tasks(lab, "qmshutdown", 100)[0]["starttime"]


def reboot(lab, node):
    lab.post(f"/nodes/{node}/status", {"command": "reboot"})


def fail(_node):
    raise MobilityError("It has failed.")


@pytest.mark.parametrize(
    "others", [{}, {102: WITH_DONGLE | {"onboot": 1, "startup": "order=1,up=200", "shutdown": "150s"}}]
)
def test_it_is_off_for_no_longer_than_in_a_plain_reboot(others):
    plain = cluster(others=others)
    reboot(plain, "pve1")
    plain.advance(1200)
    lab = cluster(others=others, datacenter={"crs": {"ha": "static", "ha-rebalance-on-start": 1}})
    before = settings(lab)
    job = upgrade(lab)
    assert not job.error
    assert off_s(lab) <= off_s(plain) + 15
    assert [stay.guest for stay in job.planned.stays if stay.unprotected] == [100]
    lab.advance(120)
    assert settings(lab) == before and not records(lab)


@pytest.mark.parametrize("features", [["everyday"], ["upgrade", "ha"]])
@pytest.mark.parametrize("way", ["auto", "stop", "hook"])
def test_either_token_is_enough_and_no_migration_keeps_it_off(features, way):
    lab = cluster(WITH_DONGLE | {"onboot": 0})
    before = settings(lab)
    lab.request = partial(lab.request, auth=token_for(lab, *features))
    by_hook = {"restart": lambda node: paste(lab, node, "systemctl reboot")}
    job = upgrade(lab, **by_hook if way == "hook" else {"pinned": way})
    del lab.request
    assert not job.error
    away, back = tasks(lab, "qmigrate", 101)
    assert away["endtime"] <= tasks(lab, "qmshutdown", 100)[0]["starttime"]
    assert tasks(lab, "qmstart", 100)[-1]["starttime"] <= back["starttime"]
    assert settings(lab) == before


@pytest.mark.parametrize("state", ["upgraded", "abandoned"])
def test_it_boots_without_the_controller_and_the_next_run_gives_it_back(state):
    lab = cluster()
    before = settings(lab)
    with pytest.raises(Killed), killed_when_the_node_takes_over():
        upgrade(lab)
    lab.advance(600)
    assert works(lab, 100)
    [work] = succeeds(lab, "status_info")["work"]
    assert {"kind": "ha-ignored", "subject": "vm:100 started"} in work["flags"]
    assert not upgrade(lab, state=state, take_over=True).error
    assert settings(lab) == before and not records(lab)


@pytest.mark.parametrize("policy", ["failover", "conditional"])
def test_it_does_not_run_twice_if_its_node_loses_the_cluster(policy):
    lab = cluster(OTHER_VENDOR, datacenter={"ha": {"shutdown_policy": policy}})

    def before_step(step, _node):
        if step == "finish_installation":
            lab.cluster.leave(lab.cluster.nodes["pve1"])

    upgrade(lab, stay=["100"], back_timeout=600, before_step=before_step)
    lab.advance(600)
    assert sum(100 in node.running for node in lab.cluster.nodes.values()) == 1


def test_a_shutdown_by_its_owner_lasts():
    lab = cluster(WITH_DONGLE | {"onboot": 1})

    def shut_down(_node):
        lab.post("/nodes/pve1/qemu/100/status/shutdown")
        lab.advance(60)

    assert not upgrade(lab, before=shut_down).error
    lab.advance(120)
    assert ha_state(lab) == "stopped" and not works(lab, 100)


def test_a_failure_before_the_installation_gives_it_back():
    lab = cluster()
    before = settings(lab)
    assert upgrade(lab, before=fail).error
    assert settings(lab) == before


def test_giving_up_fails_until_the_printed_commands_have_given_it_back():
    lab = cluster()
    before = settings(lab)
    assert upgrade(lab, install=fail).error
    job = upgrade(lab, state="abandoned")
    assert job.kind == "task_failed" and records(lab) and ha_state(lab) == "ignored"
    for line in job.error.splitlines():
        if command := line.partition("run there: ")[2]:
            paste(lab, "pve1", command)
    lab.advance(600)
    assert not upgrade(lab, state="abandoned").error
    assert settings(lab) == before and not records(lab)


def test_a_vm_that_ha_might_send_to_a_full_node_migrates_live_and_is_protected_during_the_installation():
    nodes = {"pve1": {}, "pve2": {"memory": "16G"}, "pve3": {}}
    lab = start({101: MAIL | {"memory_used": "24G"}}, ha=PREFERRED, nodes=nodes)
    seen = []

    def look(_node):
        lab.advance(60)
        seen.extend((row["node"], row["hastate"]) for row in lab.get("/cluster/resources", {"type": "vm"}))

    assert not upgrade(lab, before=look).error
    assert seen == [("pve3", "started")]
    assert hardware(lab)[101][:2] == ("pve1", True) and not tasks(lab, "qmshutdown", 101)


def test_it_does_not_wait_behind_a_guest_with_order_0():
    lab = start({100: WITH_DONGLE | {"onboot": 1, "startup": "order=0,up=200"}, 101: WITH_DONGLE | {"ha": True}})
    assert not upgrade(lab).error
    assert tasks(lab, "qmstart", 101)[-1]["starttime"] <= tasks(lab, "qmstart", 100)[-1]["starttime"]
    assert lab.get("/nodes/pve1/qemu/100/config")["startup"] == "order=0,up=200"


def test_ha_restarts_such_a_vm_if_it_dies_of_its_migration():
    nodes = {"pve1": {}, "pve2": {"memory": "16G"}, "pve3": {}}
    guests = {101: MAIL | {"memory_used": "24G"}, 102: {"disk": "local-lvm:500G"}}
    lab = start(guests, ha=PREFERRED, nodes=nodes)
    lab.cluster.faults.add({"task": "qmigrate", "vmid": 101, "effect": "crash", "count": 1})
    assert upgrade(lab).kind == "task_failed"
    died_at = tasks(lab, "qmigrate", 101)[0]["endtime"]
    assert tasks(lab, "qmstart", 101)[1]["starttime"] - died_at < 60
