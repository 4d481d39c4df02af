# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each guest that is shut down gets its time, and comes back. The witness has the faults."""

import pytest

from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Cut, Fate
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job, killed_when_the_node_takes_over, operator_state, records
from tests.helpers.wire import connected, scratch
from tests.integration.advice import paste, printed, typed_what_the_census_says, works  # noqa: F401
from tests.integration.drain.ways_case import (
    DISC,
    OTHER_VENDOR,
    STORAGES,
    WITH_DISC,
    WITH_DONGLE,
    WITH_SNAPSHOT,
    hardware,
    start,
    tasks,
)
from tests.integration.power.shutdowns import RETURN, TOKEN, uptimes_at_shutdowns
from tests.integration.running_tasks import hold

AUTO = {"node": "pve1", "pinned": "auto"}
CONTAINER = {"type": "ct", "disk": "nas:1G"}
BOUND = CONTAINER | {"mp0": "/tank/share,mp=/srv"}
TO_LOCAL = {"guest": 100, "storage": "local-lvm", "disk": "all", "allow_stop": True, "accept": ["ha-failover-lost"]}
COMMANDS = {
    "restart": (OTHER_VENDOR, "drain", AUTO),
    "stay": (WITH_DONGLE, "drain", {"node": "pve1", "pinned": "stop"}),
    "migrate": (OTHER_VENDOR, "migrate", {"guest": 100, "target": "pve2", "mode": "restart"}),
    "disk": ({"disk": "nas:1G", "tpm": "nas"}, "move_disk", TO_LOCAL),
}
each_command = pytest.mark.parametrize("command", COMMANDS)


def was_killed(lab, vmid):
    logs = (lab.get(f"/nodes/{row['node']}/tasks/{row['upid']}/log") for row in tasks(lab, "qmshutdown", vmid))
    return any("terminating now" in line["t"] for log in logs for line in log)


def fail(lab, kind, vmid, count):
    lab.cluster.faults.add({"task": kind, "vmid": vmid, "effect": {"fail": "no such device"}, "count": count})


def upgrade(lab, **variables):
    with scratch(), connected(lab):
        return Job(lab, **{"pinned": "auto", "nodes": ["pve1"], "restart_only": True} | variables).run()


# ---------------------------------------------------------------- its time


@pytest.mark.main_path
@each_command
@pytest.mark.parametrize("given", [{"shutdown": "100s"}, {"shutdown": "250s", "startup": "down=300"}])
def test_ha_gives_a_vm_its_time(command, given):
    vm, name, options = COMMANDS[command]
    lab = start({100: vm | given | {"ha": True}})
    succeeds(lab, name, **options, **TOKEN)
    assert len(tasks(lab, "qmshutdown", 100)) == 1
    assert not was_killed(lab, 100)
    assert works(lab, 100) == (command != "stay")


def start_by_hand(lab, vmid):
    lab.post(f"/nodes/pve1/qemu/{vmid}/status/start")
    lab.advance(20)


@pytest.mark.many_cases
@pytest.mark.parametrize("command", [*COMMANDS, "upgrade"])
@pytest.mark.parametrize(
    ("settings", "least", "most"), [({}, 120, 150), ({"ha": "stopped"}, 120, 170), ({"agent": 1}, 90, 110)]
)
def test_a_vm_is_not_asked_to_shut_down_while_it_boots(command, settings, least, most):
    vm, name, options = COMMANDS.get(command, COMMANDS["stay"])
    lab = start({100: vm | settings | {"running": False, "boot_time": "90s"}})
    start_by_hand(lab, 100)
    if command == "upgrade":
        assert not upgrade(lab).error
    else:
        succeeds(lab, name, **options, **TOKEN)
    [uptime] = uptimes_at_shutdowns(lab, 100)
    assert least <= uptime <= most


def after(lab, seconds, event):
    def process():
        yield lab.engine.sleep(seconds)
        event()

    lab.engine.spawn(process())


def booting(command, **settings):
    lab = start({100: COMMANDS[command][0] | settings | {"running": False}})
    start_by_hand(lab, 100)
    return lab


def run(lab, command):
    _vm, name, options = COMMANDS[command]
    return task(lab, name, **options, **TOKEN)


@pytest.mark.many_cases
@each_command
def test_a_vm_boots_after_a_reset_too(command):
    lab = start({100: COMMANDS[command][0]})
    lab.post("/nodes/pve1/qemu/100/status/reset")
    lab.advance(5)
    assert not run(lab, command).get("failed")
    assert tasks(lab, "qmshutdown", 100)[0]["starttime"] >= tasks(lab, "qmreset", 100)[0]["starttime"] + 120


@pytest.mark.many_cases
@each_command
def test_a_backup_that_begins_during_the_boot_does_not_meet_a_shutdown(command):
    lab = booting(command, ha="stopped")
    after(lab, 50, lambda: hold(lab, 100, "vzdump", "100", "backup", 300))
    run(lab, command)
    lab.advance(400)
    assert [row["status"] for row in tasks(lab, "qmshutdown", 100)] == ["OK"]
    assert lab.get("/cluster/resources", {"type": "vm"})[0]["hastate"] != "error"


@pytest.mark.many_cases
@each_command
def test_a_vm_that_its_owner_stops_during_the_boot_stays_off(command):
    lab = booting(command)
    after(lab, 50, lambda: lab.post("/nodes/pve1/qemu/100/status/stop"))
    run(lab, command)
    lab.advance(30)
    if command in ("restart", "stay"):
        succeeds(lab, "drain", **RETURN, **TOKEN)
    assert len(tasks(lab, "qmstart", 100)) == 1 and not works(lab, 100)


def test_a_vm_is_not_shut_down_for_a_target_that_fails_during_its_boot():
    lab = booting("migrate")
    after(lab, 30, lambda: lab.cluster.power_off(lab.cluster.nodes["pve2"]))
    assert run(lab, "migrate")["failed"]
    assert not lab.get("/nodes/pve1/tasks", {"source": "all", "typefilter": "qmshutdown"})


@pytest.mark.many_cases
def test_a_vm_boots_before_the_return_restarts_it_again():
    lab = start({100: OTHER_VENDOR})
    succeeds(lab, "drain", **AUTO, **TOKEN)
    succeeds(lab, "drain", **RETURN, **TOKEN)
    assert uptimes_at_shutdowns(lab, 100)[0] >= 120 and hardware(lab)[100][:2] == ("pve1", True)


@pytest.mark.parametrize(("command", "more"), [("migrate", {"on_timeout": "cancel"}), ("disk", {})])
def test_a_vm_keeps_running_if_the_time_is_up_while_it_boots(command, more):
    vm, name, options = COMMANDS[command]
    lab = start({100: vm | {"running": False}})
    start_by_hand(lab, 100)
    assert task(lab, name, **options, **more, timeout=30, **TOKEN)["failed"]
    lab.advance(600)
    assert works(lab, 100) and not tasks(lab, "qmshutdown", 100) and not records(lab)


@each_command
@pytest.mark.many_cases
def test_a_kill_by_ha_stops_the_run_and_the_vm_runs_again(command):
    vm, name, options = COMMANDS[command]
    lab = start({100: vm | {"shutdown": "never", "ha": True}})
    result = task(lab, name, **options, **TOKEN)
    assert result["failed"] and "killed" in result["msg"]
    assert hardware(lab)[100][:2] == ("pve1", True)


def test_a_partner_gets_its_time_too():
    rules = {"pair": {"type": "resource-affinity", "resources": "vm:100,vm:101", "affinity": "positive"}}
    vm = OTHER_VENDOR | {"ha": True, "shutdown": "100s"}
    lab = start({100: vm, 101: vm}, ha={"rules": rules})
    assert succeeds(lab, "drain", **AUTO)["empty"]
    assert [(works(lab, vmid), was_killed(lab, vmid)) for vmid in (100, 101)] == [(True, False)] * 2


@pytest.mark.parametrize(("startup", "stops"), [({}, True), ({"startup": "down=300"}, False)])
def test_a_token_that_can_only_ask_ha_works_unless_the_vm_needs_more_time(startup, stops):
    lab = start({100: WITH_DONGLE | {"ha": True} | startup})
    result = task(lab, "drain", node="pve1", pinned="stop", features=["drain", "ha"])
    assert (works(lab, 100), bool(result.get("failed"))) == (not stops, not stops)


@pytest.mark.many_cases
@pytest.mark.parametrize("guest", [OTHER_VENDOR, CONTAINER], ids=["vm", "ct"])
@pytest.mark.parametrize("ha", [False, True])
@pytest.mark.parametrize("option", ["stop_timeout", "restart_timeout"])
def test_the_timeout_holds_for_each_restart_migration(guest, ha, option):
    lab = start({100: guest | {"shutdown": "500s", "ha": ha}})
    assert succeeds(lab, "drain", **AUTO, **TOKEN, **{option: "10m"})["empty"]
    assert works(lab, 100) and not was_killed(lab, 100)


def test_a_restart_under_ha_is_not_rebalanced_back_to_the_drained_node():
    busy = {
        110 + number: {"disk": "nas:1G", "node": node, "memory": "32G", "ha": True}
        for number, node in enumerate(["pve2", "pve3"])
    }
    crs = {"crs": {"ha": "static", "ha-rebalance-on-start": 1}}
    lab = start({100: OTHER_VENDOR | {"ha": True}, **busy}, datacenter=crs)
    assert succeeds(lab, "drain", **AUTO)["empty"]
    assert len(tasks(lab, "qmigrate", 100)) == 1


def test_a_restart_under_ha_need_not_be_waited_for():
    lab = start({100: OTHER_VENDOR | {"ha": True}})
    assert succeeds(lab, "migrate", guest=100, target="pve2", mode="restart", wait=False)["follow"]
    lab.advance(120)
    assert hardware(lab)[100][:2] == ("pve2", True)


# ---------------------------------------------------------------- late shutdowns


@pytest.mark.many_cases
@pytest.mark.parametrize("command", ["restart", "migrate", "disk"])
def test_the_next_run_starts_a_vm_that_went_off_late(command):
    vm, name, options = COMMANDS[command]
    lab = start({100: vm | {"shutdown": "600s"}})
    assert task(lab, name, **options, **TOKEN)["failed"]
    lab.advance(600)
    assert [row["id"] for row in succeeds(lab, "status_info")["left_behind"]] == ["guest-left-off"]
    assert succeeds(lab, name, **options, **TOKEN)["changed"]
    assert works(lab, 100) and len(tasks(lab, "qmshutdown", 100)) == 1
    assert not succeeds(lab, "status_info")["left_behind"]


@pytest.mark.many_cases
@pytest.mark.parametrize("guest", [OTHER_VENDOR, CONTAINER, WITH_DONGLE], ids=["vm", "ct", "stays"])
@pytest.mark.parametrize("state", ["returned", "restored", "abandoned"])
def test_the_end_of_a_drain_starts_a_guest_that_went_off_late(guest, state):
    lab = start({100: guest | {"shutdown": "600s"}})
    assert task(lab, "drain", **AUTO)["failed"]
    lab.advance(600)
    assert not works(lab, 100)
    succeeds(lab, "drain", node="pve1", state=state)
    assert works(lab, 100) and "restart-of" not in str(records(lab))


def test_the_command_for_a_late_guest_starts_it():
    lab = start({100: OTHER_VENDOR | {"shutdown": "600s"}})
    message = task(lab, "drain", **AUTO)["msg"]
    lab.advance(600)
    paste(lab, "pve1", printed(message, "qm start"))
    assert works(lab, 100)


@pytest.mark.parametrize(
    ("name", "options", "features"),
    [
        ("move_disk", TO_LOCAL, ["move_disk", "stop"]),
        ("drain", {"node": "pve1", "stop_timeout": "2m"}, ["drain", "stop"]),
    ],
)
@pytest.mark.many_cases
def test_a_late_container_that_ha_has_given_up_is_named_with_its_command(name, options, features):
    lab = start({100: CONTAINER | {"ha": True, "shutdown": "500s"}})
    result = task(lab, name, **options, features=features)
    lab.advance(600)
    assert [row["id"] for row in succeeds(lab, "status_info")["left_behind"]] == ["guest-left-off"]
    paste(lab, "pve1", printed(" ".join([result["msg"], *result.get("warnings", ())]), "ha-manager set"))
    assert works(lab, 100)


def test_a_container_that_is_too_slow_for_ha_is_shut_down_once():
    lab = start({100: CONTAINER | {"ha": True, "shutdown": "500s"}})
    message = task(lab, "drain", node="pve1", stop_timeout="10m", features=["drain"])["msg"]
    assert "did not shut down in time" in message and "feature stop" in message
    assert len(tasks(lab, "vzshutdown", 100)) == 1


@pytest.mark.many_cases
def test_a_guest_that_its_user_stops_days_later_stays_off():
    lab = start({100: OTHER_VENDOR | {"shutdown": "never"}})
    assert task(lab, "drain", **AUTO)["failed"]
    lab.advance(86400 + 3600)
    lab.post("/nodes/pve1/qemu/100/status/stop")
    lab.advance(30)
    succeeds(lab, "drain", **RETURN)
    assert not works(lab, 100)


# ---------------------------------------------------------------- order


@pytest.mark.many_cases
@pytest.mark.parametrize("command", ["drain", "upgrade"])
def test_clients_stop_before_their_storage_server_and_start_after_it(command):
    served = {"type": "nfs", "server": "10.0.0.50", "export": "/vms", "content": "images", "nodes": ["pve1"]}
    server = WITH_DONGLE | {"agent": 1, "addresses": ["10.0.0.50/24"], "boot_time": "90s"}
    client = {"disk": "vms:1G", "shutdown": "90s", "startup": "order=1"}
    lab = start({100: server, 101: client}, storages=STORAGES | {"vms": served})
    if command == "drain":
        succeeds(lab, "drain", **AUTO, **TOKEN)
        succeeds(lab, "drain", **RETURN, **TOKEN)
    else:
        assert not upgrade(lab).error
    assert tasks(lab, "qmshutdown", 101)[0]["endtime"] <= tasks(lab, "qmshutdown", 100)[0]["starttime"]
    assert tasks(lab, "qmstart", 100)[-1]["starttime"] + 90 <= tasks(lab, "qmstart", 101)[-1]["starttime"]


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [False, True])
def test_a_budget_waits_for_the_guest_agent(ha):
    server = OTHER_VENDOR | {"tags": ["dns"], "agent": 1, "boot_time": "3m", "ha": ha}
    lab = start({100: server, 101: server})
    succeeds(lab, "drain", **AUTO, **TOKEN, max_down={"dns": 1})
    first, second = sorted((100, 101), key=lambda vmid: tasks(lab, "qmshutdown", vmid)[0]["starttime"])
    assert tasks(lab, "qmshutdown", second)[0]["starttime"] >= tasks(lab, "qmstart", first)[-1]["starttime"] + 180


@pytest.mark.many_cases
@pytest.mark.parametrize(("budget", "moved"), [({"max_down": {"dns": 1}}, 1), ({}, 2)])
def test_a_silent_agent_only_stops_a_run_that_counts_on_it(budget, moved):
    server = OTHER_VENDOR | {"tags": ["dns"], "agent": 1, "boot_time": "3m"}
    lab = start({100: server, 101: server})
    result = task(lab, "drain", **AUTO, boot_timeout="1m", **budget)
    assert bool(result.get("failed")) == bool(budget)
    assert sum(len(tasks(lab, "qmshutdown", vmid)) for vmid in (100, 101)) == moved


@pytest.mark.many_cases
def test_an_iso_is_back_before_the_vm_boots_at_home():
    lab = start({100: OTHER_VENDOR | WITH_DISC})
    succeeds(lab, "drain", **AUTO)
    at_start = []
    lab.cluster.tasks.on_start.append(lambda new: new.type == "qmstart" and at_start.append(hardware(lab)[100]))
    succeeds(lab, "drain", **RETURN)
    assert at_start == [("pve1", False, DISC, "nas")]


# ---------------------------------------------------------------- failures


@pytest.mark.parametrize("guest", [OTHER_VENDOR, CONTAINER, WITH_SNAPSHOT], ids=["vm", "ct", "other-storage"])
@pytest.mark.many_cases
def test_a_guest_that_does_not_start_goes_back_and_none_follows_it(guest):
    lab = start({100: guest, 101: guest})
    before = hardware(lab)
    for vmid in (100, 101):
        fail(lab, "vzstart" if guest is CONTAINER else "qmstart", vmid, 2 if guest is CONTAINER else 1)
    result = task(lab, "drain", **AUTO, to=["pve2"], parallel=1)
    assert "no such device" in result["msg"]
    assert hardware(lab) == before
    assert sorted(len(tasks(lab, "vzmigrate", vmid) + tasks(lab, "qmigrate", vmid)) for vmid in (100, 101)) == [0, 2]


def test_a_vm_goes_back_to_its_storage_from_the_one_that_was_named_for_all_disks():
    lab = start({100: WITH_SNAPSHOT})
    before = hardware(lab)
    fail(lab, "qmstart", 100, 1)
    assert task(lab, "migrate", guest=100, target="pve2", mode="restart", target_storage="zfs2")["failed"]
    assert hardware(lab) == before


@pytest.mark.many_cases
def test_a_failed_start_under_ha_names_its_cause_and_holds_nobody_up():
    lab = start({100: WITH_DONGLE | {"ha": True}, 101: {"disk": "nas:1G"}})
    succeeds(lab, "drain", **AUTO)
    fail(lab, "qmstart", 100, 10)
    result = task(lab, "drain", **RETURN)
    assert "no such device" in result["msg"] and result["failure"]["guests"] == [100]
    assert hardware(lab)[101][:2] == ("pve1", True)
    lab.cluster.faults.clear()
    succeeds(lab, "drain", **RETURN)
    assert works(lab, 100)


@pytest.mark.many_cases
def test_a_failed_shutdown_leaves_no_other_guest_off():
    lab = start({100: WITH_DONGLE | {"shutdown": "never"}, 101: WITH_DONGLE | {"ha": True}, 200: BOUND})
    assert task(lab, "drain", node="pve1", pinned="stop")["failed"]
    assert all(works(lab, vmid) for vmid in (100, 101, 200))


@pytest.mark.parametrize("command", ["restart", "migrate", "disk"])
def test_a_time_limit_leaves_no_guest_off(command):
    vm, name, options = COMMANDS[command]
    lab = start({100: vm | {"shutdown": "100s"}})
    task(lab, name, **options, timeout="60s")
    assert works(lab, 100)
    lab.advance(200)
    assert works(lab, 100)


def test_a_vm_runs_again_when_its_target_dies():
    lab = start({100: {"disk": "local-lvm:100G", "cpu": "host"}}, {"link_speed": "1Gbit"})

    def cut_power():
        yield lab.engine.sleep(60)
        lab.cluster.power_off(lab.cluster.nodes["pve2"])

    lab.engine.spawn(cut_power())
    assert task(lab, "drain", **AUTO, to=["pve2"])["failed"]
    assert hardware(lab)[100][:2] == ("pve1", True)


# ---------------------------------------------------------------- the node's own step

STAYERS = {
    100: WITH_DONGLE | {"onboot": 1},
    101: WITH_DONGLE | {"ha": True, "shutdown": "100s"},
    200: BOUND | {"onboot": 1},
}


@pytest.mark.main_path
@pytest.mark.parametrize("policy", ["conditional", "migrate", "failover"])
def test_guests_come_back_without_the_controller(policy):
    lab = start(STAYERS, datacenter={"ha": {"shutdown_policy": policy}})
    before, booted = (hardware(lab), operator_state(lab)), lab.cluster.nodes["pve1"].boot_time
    with pytest.raises(Killed), killed_when_the_node_takes_over():
        upgrade(lab)
    lab.advance(900)
    assert lab.cluster.nodes["pve1"].boot_time > booted
    assert hardware(lab) == before[0] and not was_killed(lab, 101)
    assert not upgrade(lab, take_over=True).error
    assert (hardware(lab), operator_state(lab)) == before
    assert len(tasks(lab, "qmshutdown", 100)) == 1


@pytest.mark.many_cases
@pytest.mark.parametrize("shutdown", ["never", "600s"])
def test_the_node_starts_its_guests_again_if_one_does_not_shut_down(shutdown):
    lab = start(STAYERS | {100: STAYERS[100] | {"shutdown": shutdown}})
    before, booted = hardware(lab), lab.cluster.nodes["pve1"].boot_time
    with pytest.raises(Killed), killed_when_the_node_takes_over():
        upgrade(lab)
    lab.advance(900)
    assert (hardware(lab), lab.cluster.nodes["pve1"].boot_time) == (before, booted)


@pytest.mark.many_cases
@pytest.mark.parametrize("shutdown", ["400s", "500s"])
def test_the_node_starts_an_ha_managed_container_that_goes_off_late(shutdown):
    lab = start({200: BOUND | {"ha": True, "shutdown": shutdown}})
    with pytest.raises(Killed), killed_when_the_node_takes_over():
        upgrade(lab)
    lab.advance(1500)
    assert works(lab, 200)


@pytest.mark.many_cases
def test_giving_up_waits_for_the_step_and_starts_its_guests():
    lab = start({100: WITH_DONGLE | {"shutdown": "900s", "startup": "order=1,down=1200"}, 200: BOUND})
    with pytest.raises(Killed), killed_when_the_node_takes_over():
        upgrade(lab)
    assert not upgrade(lab, state="abandoned", take_over=True).error
    lab.advance(1500)
    assert works(lab, 100) and works(lab, 200)


@pytest.mark.many_cases
def test_the_command_for_a_vm_that_ignores_its_button_lets_the_upgrade_go_on():
    lab = start({100: WITH_DONGLE | {"shutdown": "never"}})
    error = upgrade(lab).error
    assert "got timeout" in error
    paste(lab, "pve1", printed(error, "systemctl stop"))
    assert not upgrade(lab).error
    assert works(lab, 100) and not records(lab)


@pytest.mark.many_cases
def test_the_run_waits_for_a_router_that_reboots_with_its_node():
    lab = start({100: WITH_DONGLE | {"onboot": 1}}, {"boot": "8m"})
    send = lab.request

    def through_router(*request, **options):
        if not works(lab, 100):
            raise Cut(Fate.REFUSED)
        return send(*request, **options)

    lab.request = through_router
    assert not upgrade(lab).error
    assert works(lab, 100) and not records(lab)


@pytest.mark.many_cases
def test_a_kill_in_the_step_stops_the_upgrade_after_its_node():
    lab = start({100: WITH_DONGLE | {"ha": True, "shutdown": "never"}})
    booted = lab.cluster.nodes["pve2"].boot_time
    assert "killed" in upgrade(lab, nodes=["pve1", "pve2"], order=["pve1", "pve2"]).error
    assert works(lab, 100) and lab.cluster.nodes["pve2"].boot_time == booted
    assert not upgrade(lab, nodes=["pve1", "pve2"]).error
