# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An HA-managed guest that stays in an upgrade remains in the hands of HA, which freezes it for the reboot."""

from __future__ import annotations

import copy
from functools import partial

import pytest

from tests.bench.least_outage import allowed_s
from tests.helpers.by_token import succeeds, token_for
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import recover
from tests.helpers.upgrade_job import (
    Job,
    MobilityError,
    killed_when_the_node_takes_over,
    operator_state,
    outdated,
    records,
)
from tests.helpers.wire import connected, scratch
from tests.integration.advice import paste, typed_what_the_census_says, works  # noqa: F401
from tests.integration.drain.ways_case import OTHER_VENDOR, POOL, STORAGES, WITH_DONGLE, hardware, start, tasks

MAIL = {"disk": "nas:1G", "memory": "24G", "ha": True, "cpu": "kvm64"}
PREFERRED = {"master": "pve2", "rules": {"home": {"type": "node-affinity", "resources": ["vm:101"], "nodes": ["pve1"]}}}
BALANCING = {"crs": {"ha": "static", "ha-rebalance-on-start": 1, "ha-auto-rebalance": 1}}


def cluster(stayer=WITH_DONGLE, others=(), **more):
    guests = {100: stayer | {"ha": True}, 101: MAIL, **dict(others)}
    nodes = {"pve1": {"usb": ["0529:0001"]}, "pve2": {}, "pve3": {}}
    return start(guests, {"link_speed": "1Gbit"}, ha=PREFERRED, nodes=nodes, **more)


def on_8(guests, groups):
    cluster = {
        "node_defaults": {"release": 8.4, "updates": {"pve-manager": "8.4.16"}},
        "nodes": {"pve1": {"usb": ["0529:0001"]}, "pve2": {}, "pve3": {}},
        "storages": {"nas": STORAGES["nas"]},
        "guest_defaults": {"node": "pve1", "memory": "1G"},
        "guests": guests,
        "ha": {"groups": groups},
    }
    lab = Lab.from_dict(copy.deepcopy(cluster))
    lab.advance(240)
    return lab


def upgrade(lab, **variables):
    with scratch(), connected(lab):
        return Job(lab, **{"pinned": "auto", "nodes": ["pve1"]} | variables).run()


def ha_state(lab):
    return lab.get("/cluster/ha/resources/vm:100", node="pve2").get("state", "started")


def settings(lab):
    resources = {row["sid"]: (row.get("state"), row.get("failback", 1)) for row in lab.get("/cluster/ha/resources")}
    crs = lab.get("/cluster/options").get("crs")
    return hardware(lab), resources, crs, dict(lab.cluster.config(lab.cluster.guest(100)).current)


def off_s(lab):
    return tasks(lab, "qmstart", 100)[-1]["endtime"] - tasks(lab, "qmshutdown", 100)[0]["starttime"]


def reboot(lab, node):
    lab.post(f"/nodes/{node}/status", {"command": "reboot"})


def fail(_node):
    raise MobilityError("It has failed.")


@pytest.mark.many_cases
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
    assert off_s(lab) <= allowed_s(off_s(plain))
    assert [move.guest for move in job.planned.moves if move.steered] == [101]
    lab.advance(120)
    assert settings(lab) == before and not records(lab)


@pytest.mark.many_cases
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


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["upgraded", "abandoned"])
def test_it_boots_without_the_controller_and_the_next_run_gives_failback_back(state):
    lab = cluster()
    before = settings(lab)
    with pytest.raises(Killed), killed_when_the_node_takes_over():
        upgrade(lab)
    lab.advance(600)
    assert works(lab, 100)
    [work] = succeeds(lab, "status_info")["work"]
    assert work["flags"] == [{"kind": "ha-failback-off", "subject": "vm:101"}]
    assert not upgrade(lab, state=state, take_over=True).error
    lab.advance(600)
    assert settings(lab) == before and not records(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("policy", ["failover", "conditional"])
def test_it_does_not_run_twice_if_its_node_loses_the_cluster(policy):
    lab = cluster(OTHER_VENDOR, datacenter={"ha": {"shutdown_policy": policy}})

    def before_step(step, _node):
        if step == "finish_installation":
            lab.cluster.leave(lab.cluster.nodes["pve1"])

    upgrade(lab, stay=["100"], back_timeout=600, before_step=before_step)
    lab.advance(600)
    assert sum(100 in node.running for node in lab.cluster.nodes.values()) == 1


@pytest.mark.many_cases
def test_a_shutdown_by_its_owner_lasts():
    lab = cluster(WITH_DONGLE | {"onboot": 1})

    def shut_down(_node):
        lab.post("/nodes/pve1/qemu/100/status/shutdown")
        lab.advance(60)

    assert not upgrade(lab, before=shut_down).error
    lab.advance(120)
    assert ha_state(lab) == "stopped" and not works(lab, 100)


@pytest.mark.many_cases
def test_giving_up_before_the_installation_restores_everything():
    lab = cluster()
    before = settings(lab)
    assert "failback of 101" in upgrade(lab, before=fail).error
    assert not upgrade(lab, state="abandoned").error
    lab.advance(600)
    assert settings(lab) == before


@pytest.mark.many_cases
def test_status_names_what_stays_borrowed_until_its_commands_have_run():
    lab = cluster(datacenter={"crs": {"ha": "static", "ha-rebalance-on-start": 1}})
    before = settings(lab)
    assert upgrade(lab, install=fail).error
    assert not upgrade(lab, state="abandoned").error
    lab.advance(600)
    assert hardware(lab)[101][0] != "pve1", "a node that is not proven healthy gets no guests"
    left = succeeds(lab, "status_info")["left_behind"]
    assert [row["id"] for row in left] == ["left-behind"] * 2
    for row in left:
        paste(lab, "pve1", row["remedy"].partition("run: ")[2])
    lab.advance(600)
    assert settings(lab) == before and not succeeds(lab, "status_info")["left_behind"]


@pytest.mark.many_cases
def test_ha_manages_it_all_the_time_and_sends_no_guest_to_its_node():
    nodes = {"pve1": {"usb": ["0529:0001"]}, "pve2": {}, "pve3": {}}
    guests = {100: WITH_DONGLE | {"ha": True}} | dict.fromkeys((101, 102, 103), MAIL | {"memory": "8G"})
    lab = start(guests, {"release": 9.2, "upgrade": 9.3}, ha=PREFERRED, nodes=nodes, datacenter=BALANCING)
    crs, seen = settings(lab)[2], []

    def look(_node):
        lab.advance(600)
        manager = lab.get("/cluster/ha/status/manager_status")["manager_status"]
        seen.append((manager["node_status"]["pve1"], ha_state(lab), sorted(lab.cluster.nodes["pve1"].running)))

    assert not upgrade(lab, before=look).error
    assert seen == [("online", "started", [100])]
    assert settings(lab)[2] == crs


@pytest.mark.many_cases
@pytest.mark.parametrize("major", [False, True])
def test_on_8_the_failback_of_the_group_is_borrowed(major):
    groups = {"home": {"nodes": ["pve1"]}}
    guests = {100: WITH_DONGLE | {"ha": True}, 101: MAIL | {"ha": {"group": "home"}}}
    lab = on_8(guests, groups)
    options = {"major": True, "nodes": [], "order": ["pve2", "pve3", "pve1"]} if major else {"reboot": "always"}
    job = upgrade(lab, **options)
    assert not job.error
    assert hardware(lab)[101][:2] == ("pve1", True) and len(tasks(lab, "qmigrate", 101)) == 2
    assert lab.get("/cluster/ha/resources/vm:101").get("failback", 1) == 1 and not records(lab)
    assert major or not lab.get("/cluster/ha/groups/home").get("nofailback")


def test_a_group_with_nofailback_needs_no_maintenance_mode():
    groups = {"home": {"nodes": ["pve1"], "nofailback": True}}
    lab = on_8({101: MAIL | {"ha": {"group": "home"}}}, groups)
    with scratch():
        result = succeeds(lab, "drain", node="pve1")
    lab.advance(300)
    assert hardware(lab)[101][0] != "pve1"
    assert "ha-preferred-node" not in {row["id"] for row in result["findings"]}


@pytest.mark.many_cases
@pytest.mark.parametrize("by_hook", [False, True])
def test_recover_node_starts_it_elsewhere_if_its_node_does_not_return(by_hook):
    lab = cluster(OTHER_VENDOR)
    node = lab.cluster.nodes["pve1"]
    if by_hook:
        assert upgrade(lab, stay=["100"], back_timeout=600, restart=lambda _: lab.cluster.power_off(node)).error
    else:
        with pytest.raises(Killed), killed_when_the_node_takes_over():
            upgrade(lab, stay=["100"])
        node.boot_seconds = 10**6
    lab.advance(2000)
    lab.first_node = "pve2"
    assert not works(lab, 100)
    assert "recover_node" in succeeds(lab, "status_info")["lines"][0]
    with scratch():
        with pytest.raises(MobilityError):
            recover(lab, powered_off=[])
        assert ha_state(lab) != "ignored"
        recover(lab)
    lab.advance(120)
    assert works(lab, 100) and ha_state(lab) == "started"


@pytest.mark.plain_cluster("disks")
def test_a_recovery_borrows_its_failback_and_brings_it_home_after_the_upgrade():
    rules = {"home": {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1"]}}
    guests = {100: {"disk": "tank:1G", "cpu": "kvm64", "ha": True}}
    lab = start(guests, storages=STORAGES | {"tank": POOL}, ha={"master": "pve2", "rules": rules})
    lab.post("/cluster/replication", {"id": "100-0", "type": "local", "target": "pve2"})
    lab.advance(300)
    before = settings(lab)
    with pytest.raises(Killed), killed_when_the_node_takes_over():
        upgrade(lab, stay=["100"])
    lab.cluster.nodes["pve1"].boot_seconds = 3000
    lab.advance(2000)
    lab.first_node = "pve2"
    with scratch():
        lines = recover(lab)["lines"]
    assert "the failback of 100 vm100" in " ".join(lines)
    assert not lab.cluster.ha.resources()["vm:100"].failback
    assert not succeeds(lab, "status_info")["left_behind"]
    lab.advance(2000)
    with scratch():
        lines = recover(lab, state="returned", powered_off=[])["lines"]
    assert any("stays on pve2: pve1 takes no guests during its upgrade; finish that first" in line for line in lines)
    assert not upgrade(lab, stay=["100"], take_over=True).error
    with scratch():
        recover(lab, state="returned", powered_off=[])
    assert settings(lab)[:3] == before[:3]


@pytest.mark.many_cases
def test_a_node_in_the_maintenance_mode_of_its_operator_stays_in_it():
    lab = start({101: MAIL, 102: MAIL | {"node": "pve2", "memory": "1G"}}, nodes=["pve1", "pve2", "pve3"])
    paste(lab, "pve2", "ha-manager crm-command node-maintenance enable pve2")
    lab.advance(300)
    assert not upgrade(lab, nodes=["pve2"]).error
    assert "accept_checks=nodes:pve2" in upgrade(lab, nodes=[]).error
    assert not upgrade(lab, nodes=[], accept_checks=["nodes:pve2"]).error
    assert not outdated(lab) and operator_state(lab)["maintenance"] == ["pve2"]


@pytest.mark.many_cases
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


@pytest.mark.many_cases
def test_it_does_not_wait_behind_a_guest_with_order_0():
    lab = start({100: WITH_DONGLE | {"onboot": 1, "startup": "order=0,up=200"}, 101: WITH_DONGLE | {"ha": True}})
    assert not upgrade(lab).error
    assert tasks(lab, "qmstart", 101)[-1]["starttime"] <= tasks(lab, "qmstart", 100)[-1]["starttime"] + 30
    assert lab.get("/nodes/pve1/qemu/100/config")["startup"] == "order=0,up=200"


@pytest.mark.many_cases
def test_ha_restarts_such_a_vm_if_it_dies_of_its_migration():
    nodes = {"pve1": {}, "pve2": {"memory": "16G"}, "pve3": {}}
    guests = {101: MAIL | {"memory_used": "24G"}, 102: {"disk": "local-lvm:500G"}}
    lab = start(guests, ha=PREFERRED, nodes=nodes)
    lab.cluster.faults.add({"task": "qmigrate", "vmid": 101, "effect": "crash", "count": 1})
    assert upgrade(lab).kind == "task_failed"
    died_at = tasks(lab, "qmigrate", 101)[0]["endtime"]
    assert tasks(lab, "qmstart", 101)[1]["starttime"] - died_at < 60


@pytest.mark.many_cases
def test_a_guest_that_ha_puts_on_the_node_during_its_step_does_not_lose_its_power():
    slow = WITH_DONGLE | {"onboot": 1, "shutdown": "170s"}
    lab = cluster(others={102: slow, 103: MAIL | {"node": "pve3", "memory": "1G"}})
    booted = lab.cluster.nodes["pve1"].boot_time
    with pytest.raises(Killed), killed_when_the_node_takes_over():
        upgrade(lab)
    paste(lab, "pve3", "ha-manager migrate vm:103 pve1")
    lab.advance(1200)
    assert lab.cluster.nodes["pve1"].boot_time == booted
    assert all(works(lab, vmid) for vmid in (100, 102, 103))


@pytest.mark.many_cases
def test_a_guest_in_the_state_error_keeps_no_node_out_of_service():
    lab = cluster()

    def break_guest(_node):
        lab.cluster.faults.add({"task": "qmstart", "vmid": 101, "effect": "fail"})
        lab.post(f"/nodes/{lab.cluster.guest(101).node}/qemu/101/status/stop")
        lab.advance(60)
        paste(lab, "pve2", "ha-manager set vm:101 --state started")
        lab.advance(400)

    job = upgrade(lab, before=break_guest, accept_checks=["guests"])
    assert "pve1  is in service" in job.text
    assert "you have disabled and repaired it" in job.text + job.error


@pytest.mark.many_cases
def test_a_vm_that_stays_for_its_partner_has_that_as_its_reason():
    guests = {100: {"name": "web", "disk": "shared:2G"}, 200: {"name": "cache", "type": "ct", "disk": "local-zfs:200G"}}
    rule = {"type": "resource-affinity", "affinity": "positive", "resources": ["vm:100", "ct:200"]}
    nodes = {"nodes": ["pve1", "pve2", "pve3"], "node_defaults": {"release": 9.1, "upgrade": 9.2}}
    defaults = {"node": "pve1", "ha": True}
    lab = Lab.from_dict(nodes | {"guest_defaults": defaults, "guests": guests, "ha": {"rules": {"pair": rule}}})
    lab.advance(240)
    text = " ".join(upgrade(lab, homing="end").text.split())
    assert "its partner 200 cache stays, because restart migrations would cause a downtime" in text
    assert text.count("its partner") == 1
