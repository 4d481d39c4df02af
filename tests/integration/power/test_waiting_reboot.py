# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that were shut down for their node do not stay off while its reboot waits."""

from __future__ import annotations

import pytest

from tests.bench.least_outage import outages
from tests.helpers.by_token import succeeds, task
from tests.helpers.inprocess import Killed
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job, operator_state, outdated, records
from tests.helpers.wire import connected, scratch
from tests.integration.drain.ways_case import OTHER_VENDOR, STORAGES, WITH_DONGLE, hardware, start, tasks
from tests.integration.power.shutdowns import RETURN, TOKEN, uptimes_at_shutdowns
from tests.integration.running_tasks import begin, hold

STOP = {"nodes": ["pve1"], "pinned": "stop", "homing": "end"}
HOUR = 3600
PLAIN_REBOOT_S = 600
"""More than the installation, the short wait and the reboot take together."""


def upgrade(lab, step="", event=lambda: None, **variables):
    """Upgrade pve1. The event happens once, before the step."""
    due = [event]

    def before_step(name, _node):
        if name == step and due:
            due.pop()()

    with scratch(), connected(lab):
        return Job(lab, **STOP | variables, before_step=before_step).run()


def restore_on(lab, seconds=HOUR):
    return begin(lab, "pve1", "qmrestore", "300", seconds=seconds)


@pytest.mark.many_cases
@pytest.mark.parametrize("settings", [{}, {"onboot": 1}, {"ha": True}, {"type": "ct", "dev0": "/dev/ttyUSB0"}])
@pytest.mark.parametrize("step", ["allow_restarts", "restart"])
def test_guests_run_while_a_task_delays_the_reboot(step, settings):
    guest = {"disk": "nas:1G", **settings} if "type" in settings else WITH_DONGLE | settings
    lab, restores = start({105: guest, 110: {"disk": "nas:1G", "ha": True}}), []
    before = hardware(lab), operator_state(lab)
    done = upgrade(lab, step, lambda: restores.append(restore_on(lab)), keep_stopped=True)
    assert not done.error and restores[0].exitstatus == "OK"
    assert done.report["totals"]["outage_s"] == pytest.approx(outages(lab)[105], rel=0.15)
    assert outages(lab)[105] < PLAIN_REBOOT_S
    assert (hardware(lab), operator_state(lab)) == before
    assert "pve1" not in outdated(lab) and not records(lab)


@pytest.mark.many_cases
def test_a_short_task_costs_no_second_shutdown():
    lab = start({105: WITH_DONGLE})
    assert not upgrade(lab, "allow_restarts", lambda: restore_on(lab, 90)).error
    assert len(tasks(lab, "qmshutdown", 105)) == 1


@pytest.mark.many_cases
@pytest.mark.parametrize(("wait_s", "shutdowns"), [(400, 1), (HOUR, 2)])
def test_a_slow_guest_starts_only_once_the_wait_has_cost_as_much_as_its_shutdown(wait_s, shutdowns):
    lab = start({105: WITH_DONGLE | {"shutdown": "10m", "startup": "down=900"}})
    assert not upgrade(lab, "allow_restarts", lambda: restore_on(lab, wait_s)).error
    assert len(tasks(lab, "qmshutdown", 105)) == shutdowns


@pytest.mark.many_cases
@pytest.mark.parametrize("settings", [{}, {"ha": True}])
def test_a_vm_boots_before_its_second_shutdown_and_a_task_of_that_time_ends_too(settings):
    lab, later = start({105: WITH_DONGLE | settings}), []

    def second_restore():
        yield lab.engine.sleep(230)
        later.append(begin(lab, "pve1", "qmrestore", "301", seconds=300))

    def restore_twice():
        restore_on(lab, 170)
        lab.engine.spawn(second_restore())

    assert not upgrade(lab, "restart", restore_twice).error
    assert uptimes_at_shutdowns(lab, 105)[0] >= 120 and later[0].exitstatus == "OK"


def test_the_clients_of_a_server_that_stays_off_start_after_it():
    served = {"type": "nfs", "server": "10.0.0.50", "export": "/vms", "content": "images", "nodes": ["pve1"]}
    server = WITH_DONGLE | {"agent": 1, "addresses": ["10.0.0.50/24"], "boot_time": "90s"}
    lab = start({100: server, 101: {"disk": "vms:1G"}, 105: WITH_DONGLE}, storages=STORAGES | {"vms": served})

    def back_up():
        hold(lab, 100, "vzdump", "100", "backup", 1000)
        restore_on(lab)

    done = upgrade(lab, "allow_restarts", back_up)
    assert not done.error and "101 vm101 cannot start without the guest that serves its storage" in done.text
    assert tasks(lab, "qmstart", 100)[0]["starttime"] + 90 <= tasks(lab, "qmstart", 101)[0]["starttime"]
    assert tasks(lab, "qmshutdown", 101)[1]["endtime"] <= tasks(lab, "qmshutdown", 100)[1]["starttime"]
    assert outages(lab)[105] < PLAIN_REBOOT_S and outages(lab)[101] < PLAIN_REBOOT_S + 1200


@pytest.mark.many_cases
def test_a_locked_guest_starts_when_it_is_free_and_delays_no_other():
    lab = start({105: WITH_DONGLE, 106: WITH_DONGLE})

    def back_up():
        hold(lab, 105, "vzdump", "105", "backup", 1000)
        restore_on(lab)

    assert not upgrade(lab, "allow_restarts", back_up).error
    assert outages(lab)[106] < PLAIN_REBOOT_S < outages(lab)[105] < PLAIN_REBOOT_S + 1000


def move_disk_of(lab, vmid):
    """It takes over half an hour, and its VM shows no lock."""
    return lab.post(f"/nodes/pve1/qemu/{vmid}/move_disk", {"disk": "scsi0", "storage": "tank", "bwlimit": 256})


@pytest.mark.many_cases
@pytest.mark.parametrize("step", ["allow_restarts", "end_round"])
def test_ha_is_not_asked_to_start_a_vm_whose_disk_is_being_moved(step):
    lab = start({106: WITH_DONGLE | {"ha": True}})
    done = upgrade(lab, step, lambda: move_disk_of(lab, 106))
    lab.advance(HOUR)
    if step == "end_round":
        assert "One of its disks is being moved" in done.error
        done = upgrade(lab)
    assert not done.error and hardware(lab)[106][:2] == ("pve1", True)
    assert {task["status"] for task in tasks(lab, "qmstart", 106)} == {"OK"}


@pytest.mark.many_cases
def test_a_guest_is_not_started_when_the_end_of_its_task_frees_the_reboot():
    lab = start({106: WITH_DONGLE})
    assert not upgrade(lab, "allow_restarts", lambda: move_disk_of(lab, 106)).error
    assert len(tasks(lab, "qmstart", 106)) == 1


def test_the_return_of_a_drain_does_not_ask_ha_for_such_a_vm_either():
    lab = start({106: WITH_DONGLE | {"ha": True}})
    succeeds(lab, "drain", node="pve1", pinned="stop", **TOKEN)
    move_disk_of(lab, 106)
    assert "disks is being moved" in task(lab, "drain", **RETURN, **TOKEN)["msg"]
    lab.advance(HOUR)
    succeeds(lab, "drain", **RETURN, **TOKEN)
    assert [(row["node"], row["status"]) for row in tasks(lab, "qmstart", 106)] == [("pve1", "OK")]


@pytest.mark.many_cases
def test_a_guest_that_starts_on_another_node_is_named():
    lab = start({105: OTHER_VENDOR})
    done = upgrade(lab, "allow_restarts", lambda: lab.post("/nodes/pve1/qemu/105/migrate", {"target": "pve2"}))
    assert "105 vm105 was shut down on pve1, but now runs on pve2" in done.text


@pytest.mark.many_cases
def test_the_guests_of_a_node_that_is_back_do_not_wait_for_another_node():
    nodes = {"pve1": {"usb": ["0529:0001"]}, "pve2": {"usb": ["0529:0001"]}, "pve3": {}, "pve4": {}, "pve5": {}}
    lab = start({105: WITH_DONGLE, 107: WITH_DONGLE | {"node": "pve2"}}, nodes=nodes)
    restarts = []

    def before_step(step, node):
        if step == "restart":
            restarts.append(node)
            if len(restarts) == 2:
                begin(lab, node, "qmrestore", "300", seconds=HOUR)

    with scratch(), connected(lab):
        Job(lab, **STOP | {"nodes": ["pve1", "pve2"]}, parallel_nodes=2, before_step=before_step).succeed()
    assert outages(lab).keys() == {105, 107} and max(outages(lab).values()) < PLAIN_REBOOT_S


@pytest.mark.many_cases
def test_guests_run_while_ceph_delays_the_reboot():
    lab = start({105: WITH_DONGLE}, ceph={"recovery": "20m"})

    def reboot_another_node():
        LabHost(lab.cluster, "pve3").read("systemctl", "reboot")
        lab.advance(200)

    began = lab.engine.now
    assert not upgrade(lab, "allow_restarts", reboot_another_node).error
    assert lab.engine.now - began > 1200 and outages(lab)[105] < PLAIN_REBOOT_S + 200


@pytest.mark.many_cases
def test_an_ha_managed_guest_runs_meanwhile_although_maintenance_mode_stays_on():
    rules = {"home": {"type": "node-affinity", "resources": "vm:110", "nodes": "pve1"}}
    guests = {105: WITH_DONGLE, 106: WITH_DONGLE | {"ha": True}, 110: {"disk": "nas:1G", "ha": True}}
    lab = start(guests, ha={"rules": rules})
    before = hardware(lab)
    done = upgrade(lab, "allow_restarts", lambda: restore_on(lab))
    assert not done.error and len(tasks(lab, "qmigrate", 110)) == 2
    assert outages(lab)[106] < PLAIN_REBOOT_S
    assert outages(lab)[105] < PLAIN_REBOOT_S and hardware(lab) == before


@pytest.mark.many_cases
@pytest.mark.parametrize("settings", [{}, {"ha": True}])
def test_guests_run_after_the_wait_has_timed_out_and_the_next_run_finishes(settings):
    lab = start({105: WITH_DONGLE | settings})
    before = hardware(lab), operator_state(lab)
    assert upgrade(lab, "allow_restarts", lambda: restore_on(lab), backup_timeout="10m").error
    assert hardware(lab) == before[0]
    assert not upgrade(lab).error
    assert outages(lab)[105] < PLAIN_REBOOT_S
    assert (hardware(lab), operator_state(lab)) == before


@pytest.mark.many_cases
def test_guests_run_while_a_resumed_upgrade_waits():
    lab = start({105: WITH_DONGLE})

    def kill():
        raise Killed

    with pytest.raises(Killed):
        upgrade(lab, "start_installation", kill)
    restore_on(lab)
    assert not upgrade(lab, take_over=True).error
    assert outages(lab)[105] < PLAIN_REBOOT_S
