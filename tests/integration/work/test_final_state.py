# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a run says at its end is what the cluster is at its end."""

import pytest

from tests.helpers.drift_case import run
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import alive
from tests.integration.guest_faults import after_first_arrival, crash, io_error, when_started
from tests.integration.upgrade.steps import VM, job, places, start

__all__ = ["start"]
GUESTS = {vmid: VM | {"name": f"web{vmid}", "memory": "4G"} for vmid in range(100, 106)}
DRAIN = ("drain", {"node": "pve1", "parallel": 1})
MIGRATE = ("migrate", {"guest": list(map(str, GUESTS)), "target": ["pve2", "pve3"], "parallel": 1})


def pause(_lab, node, vmid):
    node.running[vmid].qmpstatus = "paused"


def stop(lab, node, vmid):
    lab.cluster.tasks.fork_worker(node, "qmstop", str(vmid), "ops@pve", lambda _task: iter(()))
    crash(lab, node, vmid)


def row_of(result, vmid):
    facts = result if "guests" in result and "moves" not in result else result.get("failure", result)
    return next(row for row in facts.get("moves") or facts["guests"] if row.get("guest", row)["vmid"] == vmid)


@pytest.mark.many_cases
@pytest.mark.parametrize(("module", "options"), [DRAIN, MIGRATE])
@pytest.mark.parametrize(("act", "status", "words"), [(crash, "stopped", "off"), (io_error, "io-error", "halted")])
def test_a_guest_that_fails_after_its_move_is_named(start, module, options, act, status, words):
    lab = start(guests=GUESTS)
    victim = after_first_arrival(lab, act, moves=6)
    result = run(lab, module, **options)
    vmid, node = victim
    assert f"{vmid} web{vmid} ran before, and is {words}" in result["msg"]
    assert (row_of(result, vmid)["status"], row_of(result, vmid)["node"]) == (status, node)
    lab.advance(20)
    assert [(row["guest"], row["id"]) for row in run(lab, "status_info")["left_behind"]] == [(vmid, "guest-failed")]
    for command in ("stop", "start", "stop"):
        lab.post(f"/nodes/{node}/qemu/{vmid}/status/{command}")
        lab.advance(20)
    assert run(lab, "status_info")["left_behind"] == []


@pytest.mark.many_cases
@pytest.mark.parametrize(("module", "options"), [DRAIN, MIGRATE])
@pytest.mark.parametrize(("act", "status"), [(pause, "paused"), (stop, "stopped")])
def test_what_a_person_does_afterwards_is_no_failure(start, module, options, act, status):
    lab = start(guests=GUESTS)
    victim = after_first_arrival(lab, act)
    result = run(lab, module, **options)
    vmid, node = victim
    assert not result.get("failed"), result["msg"]
    assert f"{vmid} web{vmid} is {status} on {node}" in str(result["warnings"])
    assert lab.get(f"/nodes/{node}/qemu/{vmid}/status/current")["qmpstatus"] == status


@pytest.mark.many_cases
def test_no_more_guests_go_to_a_node_on_which_one_has_died(start):
    lab = start(guests=GUESTS)
    victim = after_first_arrival(lab, crash)
    failure = run(lab, DRAIN[0], **DRAIN[1], bwlimit="50M")["failure"]
    assert failure["empty"]
    assert [(row["vmid"], row["what"]) for row in failure["lost"]] == [(victim[0], "running")]
    assert [vmid for vmid, node in places(lab).items() if node == victim[1]] == [100, 101], "101 was on its way"


def test_a_guest_whose_new_node_does_not_answer_is_unknown(start):
    lab = start(guests={100: GUESTS[100], 101: GUESTS[101]})
    victim = after_first_arrival(lab, lambda lab, node, _vmid: lab.cluster.power_off(node))
    result = run(lab, DRAIN[0], **DRAIN[1])
    assert f"The state of {victim[0]} web{victim[0]} on {victim[1]} could not be read" in result["msg"]


@pytest.mark.many_cases
def test_an_upgrade_stops_before_the_installation_unless_that_is_accepted(start):
    lab = start(guests=GUESTS)
    after_first_arrival(lab, io_error, moves=6)
    assert "is halted (io-error)" in job(lab, parallel=1).run().error
    lab = start(guests=GUESTS)
    after_first_arrival(lab, crash, moves=6)
    job(lab, parallel=1, nodes=["pve1"], accept_checks=["guests"]).succeed()


def test_a_move_is_good_if_the_vm_is_paused_just_after_it(start):
    def pause_when_over():
        tasks = [task for task in lab.cluster.tasks.of_node("pve1") if task.type == "qmigrate"] if lab else ()
        if tasks and not tasks[0].running:
            pause(lab, lab.cluster.nodes["pve2"], 100)

    lab = None
    lab = start(guests=GUESTS)
    result = run(lab, "migrate", guest="100", target=["pve2"], step=pause_when_over)
    assert result["moved"] and "is paused on pve2" in str(result["warnings"])


def test_a_vm_that_was_paused_on_purpose_elsewhere_is_not_resumed(start):
    fault = {"task": "qmigrate", "phase": "switchover", "effect": {"fail": "got timeout"}, "count": 1}
    lab = start(guests=GUESTS, faults=[fault])
    assert "was resumed" in str(run(lab, "migrate", guest="100", target=["pve2"])["warnings"])
    lab.post("/nodes/pve2/qemu/100/status/suspend")
    lab.advance(20)
    assert run(lab, "migrate", guest="100", target=["pve3"])["moved"]
    lab.advance(20)
    assert not run(lab, "migrate", guest="100", target=["pve3"])["changed"]


def test_a_container_under_ha_is_down_from_its_shutdown_to_its_start(start):
    lab = start(guests={200: VM | {"type": "ct", "ha": True, "shutdown": "20s"}})
    result = run(lab, "migrate", guest="200", target=["pve2"])
    stop_task = next(task for task in lab.cluster.tasks.of_node("pve1") if task.type == "vzshutdown")
    start_task = next(task for task in lab.cluster.tasks.of_node("pve2") if task.type == "vzstart")
    assert result["downtime_ms"] / 1000 == pytest.approx(start_task.starttime - stop_task.starttime, abs=4)
    assert result["duration_s"] > 20


@pytest.mark.parametrize(
    ("module", "options", "number"),
    [
        ("move_disk", {"guest": "100", "disk": ["all"], "storage": "tank"}, 1),
        ("drain_storage", {"storage": "nas", "targets": ["tank"], "parallel": 1}, 2),
    ],
)
def test_a_guest_that_halts_while_disks_move_is_named(module, options, number):
    lab = alive({vmid: {"node": "pve1", "disk": "nas:2G"} for vmid in (100, 101)})
    when_started(lab, "qmmove", number, io_error)
    result = run(lab, module, **options)
    assert "100 vm100 ran before, and is halted (io-error) on pve1" in result["msg"]
    assert [row["vmid"] for row in result["failure"]["lost"]] == [100]
    lab.advance(20)
    assert (100, "guest-failed") in [(row["guest"], row["id"]) for row in run(lab, "status_info")["left_behind"]]


def test_an_earlier_migration_excuses_no_crash_after_a_disk_move():
    lab = alive({100: {"node": "pve2", "disk": "nas:2G"}, 101: {"node": "pve1", "disk": "nas:2G"}})
    run(lab, "migrate", guest="100", target="pve1")
    lab.advance(600)
    when_started(lab, "qmmove", 2, crash)
    result = run(lab, "drain_storage", storage="nas", targets=["tank"], parallel=1)
    assert "100 vm100 ran before, and is off on pve1" in result["msg"]


def test_a_drain_that_runs_out_of_time_looks_too(start):
    lab = start(guests=GUESTS)
    after_first_arrival(lab, io_error)
    result = run(lab, DRAIN[0], **DRAIN[1], bwlimit="50M", timeout=130)
    assert (result["failure"]["kind"], result["failure"]["empty"]) == ("timeout", False)
    assert "100 web100 ran before, and is halted (io-error)" in result["msg"]


@pytest.mark.many_cases
def test_a_return_looks_at_its_guests(start):
    lab = start(guests=GUESTS)
    run(lab, DRAIN[0], **DRAIN[1])
    lab.advance(20)
    victim = after_first_arrival(lab, crash, moves=6)
    result = run(lab, DRAIN[0], **DRAIN[1], parallel_cluster=1, state="returned")
    assert f"{victim[0]} web{victim[0]} ran before, and is off on pve1" in result["msg"]


@pytest.mark.many_cases
def test_a_guest_that_a_person_stops_after_its_move_stops_no_upgrade(start):
    lab = start(guests=GUESTS)
    victim = after_first_arrival(lab, stop)
    job(lab, parallel=1, nodes=["pve1"]).succeed()
    assert victim[0] not in lab.cluster.nodes[victim[1]].running


def test_a_vm_that_a_move_of_others_has_left_paused_is_only_named(start):
    lab = start(guests=GUESTS, faults=[{"task": "qmigrate", "phase": "switchover", "effect": {"fail": "got timeout"}}])
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1}))
    lab.advance(20)
    result = run(lab, "migrate", guest="100", target=["pve2"])
    assert (result["changed"], result["status"]) == (False, "paused")
    assert "qm resume 100" in str(result["warnings"])


@pytest.mark.parametrize(("module", "options"), [DRAIN, ("migrate", {"guest": "100", "target": ["pve2"]})])
def test_a_killed_run_has_noted_that_the_vm_ran(start, module, options):
    def kill_when_moving():
        if any(task.type == "qmigrate" for task in lab.cluster.tasks.running()):
            raise Killed

    fault = {"task": "qmigrate", "phase": "switchover", "effect": {"fail": "got timeout"}}
    lab = start(guests={100: GUESTS[100]}, faults=[fault])
    with pytest.raises(Killed):
        run(lab, module, **options, step=kill_when_moving)
    lab.advance(400)
    assert "and was resumed" in str(run(lab, module, **options)["warnings"])
