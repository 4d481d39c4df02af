# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A fault that kills one VM at the switch of its live move does not kill the next eleven."""

import re

import pytest

from tests.helpers.by_token import succeeds, task
from tests.helpers.upgrade_job import outdated
from tests.integration.guest_faults import CRASH, after_first_arrival, crash, runs
from tests.integration.upgrade.steps import CLUSTER, VM, job, places, start

__all__ = ["start"]
NODES = {"pve1": {}, "pve2": {}, "pve3": {}, "pve4": {}}
VMIDS = list(range(100, 112))
DRAIN = ("drain", {"node": "pve1", "features": ["drain"]})
MIGRATE = ("migrate", {"guest": list(map(str, VMIDS)), "target": ["pve2", "pve3", "pve4"], "features": ["migrate"]})


def cluster(start, ha=False, nodes=NODES, **more):
    guests = {vmid: VM | {"name": f"web{vmid}", "memory": "2G", "ha": ha} for vmid in VMIDS}
    return start(nodes=nodes, guests=guests | more, ceph=None, ha={"settled": True} if ha else None)


def moved(lab):
    return [vmid for vmid, node in places(lab).items() if node != "pve1" and vmid in VMIDS]


@pytest.mark.many_cases
@pytest.mark.parametrize(("module", "options"), [DRAIN, MIGRATE])
@pytest.mark.parametrize("ha", [False, True])
def test_the_second_death_ends_all_live_moves(start, module, options, ha):
    lab = cluster(start, ha)
    lab.cluster.faults.add(CRASH)
    result = task(lab, module, parallel=1, **options)
    dead = moved(lab)
    assert result["failed"] and len(dead) == len({places(lab)[vmid] for vmid in dead}) == 2
    assert all(f"{vmid} web{vmid}" in result["msg"] for vmid in dead)
    assert all(runs(lab, vmid) for vmid in VMIDS if vmid not in dead)
    for node, commands in re.findall(r"run on (\w+): (.*?)\.", result["msg"]):
        for command in commands.split("; "):
            vmid = re.fullmatch(r"qm start (\d+)", command)[1]
            lab.post(f"/nodes/{node}/qemu/{vmid}/status/start")
    lab.advance(30)
    assert all(runs(lab, vmid) for vmid in dead), "the printed commands start them, or HA has"


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [False, True])
def test_the_result_of_a_drain_lists_the_dead_apart_from_those_that_stayed(start, ha):
    lab = cluster(start, ha, **{"200": VM | {"type": "ct", "name": "dns"}})
    lab.cluster.faults.add(CRASH)
    result = task(lab, "drain", node="pve1", parallel=1, features=["drain"])
    casualties = result["failure"]["casualties"]
    assert sorted(row["vmid"] for row in casualties) == sorted(moved(lab))
    assert [(row["restarted"], row["command"]) for row in casualties] == [
        (ha, "" if ha else f"qm start {row['vmid']}") for row in casualties
    ]
    stayed = re.search(r"\. ([^.]*) did not migrate either", result["msg"])[1]
    assert not any(str(vmid) in stayed for vmid in moved(lab))
    assert "accept=live-moves-kill" in result["msg"]
    assert places(lab)[200] != "pve1", "a container is not moved live"


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [False, True])
def test_one_death_closes_its_target_and_the_others_go_elsewhere(start, ha):
    lab = cluster(start, ha)
    lab.cluster.faults.add(CRASH | {"count": 1})
    result = task(lab, "drain", node="pve1", parallel=1, features=["drain"])
    (dead,) = result["failure"]["casualties"]
    assert [vmid for vmid, node in places(lab).items() if node == dead["node"]] == [dead["vmid"]]
    assert len(moved(lab)) == len(VMIDS) and "is not empty" not in result["msg"]
    assert ("cannot be started" in str(succeeds(lab, "drain", node="pve1", features=["drain"])["warnings"])) is not ha
    succeeds(lab, "drain", node="pve1", features=["drain", "stop"])
    assert all(runs(lab, vmid) for vmid in VMIDS)


def test_whoever_accepts_it_by_name_goes_on_to_the_targets_that_are_left(start):
    lab = cluster(start)
    lab.cluster.faults.add(CRASH | {"count": 2})
    result = task(lab, "drain", node="pve1", parallel=1, accept=["live-moves-kill"])
    assert len(result["failure"]["casualties"]) == 2 and len(moved(lab)) == len(VMIDS)


def test_moves_in_progress_are_cancelled_before_their_switch(start):
    big = {str(vmid): VM | {"memory": "12G"} for vmid in (120, 121)}
    lab = start(nodes={"pve1": {}, "pve2": {}}, guests={100: VM} | big, ceph=None, ha=None)
    lab.cluster.faults.add(CRASH)
    result = task(lab, "drain", node="pve1", parallel=3, parallel_target=3, order=[100], features=["drain"])
    assert [row["vmid"] for row in result["failure"]["casualties"]] == [100]
    assert places(lab) == {100: "pve2", 120: "pve1", 121: "pve1"} and runs(lab, 120) and runs(lab, 121)


def test_ha_is_not_asked_for_all_vms_before_one_has_survived(start):
    lab = cluster(start, ha=True)
    lab.cluster.faults.add(CRASH)
    assert task(lab, "drain", node="pve1", parallel=4, parallel_target=4)["failed"]
    lab.advance(300)
    assert len(moved(lab)) <= 5


@pytest.mark.parametrize("ha", [False, True])
def test_a_single_move_fails_and_so_does_following_it(start, ha):
    lab = cluster(start, ha)
    lab.cluster.faults.add(CRASH)
    result = task(lab, "migrate", guest=["100"], target=["pve2"], features=["migrate"])
    assert "the VM has died: " in result["msg"] and result["failure"]["died"]
    assert ("qm start 100" in result["msg"]) is not ha
    handle = succeeds(lab, "migrate", guest=["101"], target=["pve2"], wait=False)["follow"]
    lab.advance(120)
    (row,) = task(lab, "follow", guests=[handle])["guests"]
    assert row["state"] == "failed" and "the VM has died" in row["msg"]


@pytest.mark.many_cases
@pytest.mark.parametrize(("module", "options"), [DRAIN, MIGRATE])
def test_a_vm_that_dies_later_and_is_restarted_by_ha_is_a_failure(start, module, options):
    lab = cluster(start, ha=True)
    victim = after_first_arrival(lab, crash, moves=3)
    result = task(lab, module, parallel=1, **options)
    vmid, node = victim
    assert f"{vmid} web{vmid} died after its live migration, and HA has restarted it on {node}" in result["msg"]
    assert runs(lab, vmid)


@pytest.mark.many_cases
def test_a_restart_by_a_person_is_no_death(start):
    lab = cluster(start, ha=True)

    def reboot(lab, node, vmid):
        lab.cluster.tasks.fork_worker(node, "qmreboot", str(vmid), "ops@pve", lambda _task: iter(()))
        crash(lab, node, vmid)

    victim = after_first_arrival(lab, reboot, moves=3)
    succeeds(lab, "drain", node="pve1", parallel=1)
    assert runs(lab, victim[0])


def test_status_names_a_vm_that_has_died_while_no_run_was_looking(start):
    lab = cluster(start)
    lab.cluster.faults.add(CRASH)
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1}))
    lab.advance(20)
    assert [(row["guest"], row["id"]) for row in succeeds(lab, "status_info")["left_behind"]] == [(100, "guest-failed")]
    for command in ("start", "stop"):
        lab.wait_task(lab.post(f"/nodes/pve2/qemu/100/status/{command}"))
    lab.advance(20)
    assert succeeds(lab, "status_info")["left_behind"] == []


def live_moves(lab):
    found = [task for node in lab.cluster.nodes for task in lab.cluster.tasks.of_node(node) if task.type == "qmigrate"]
    return sorted(found, key=lambda task: task.starttime)


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [False, True])
def test_in_an_upgrade_a_new_qemu_kills_one_vm_on_each_of_two_nodes(start, ha):
    nodes = {"pve1": {}, "pve2": {"release": "9.2"}, "pve3": {"release": "9.2"}}
    lab = cluster(start, ha, nodes)
    lab.cluster.faults.add(CRASH)
    done = job(lab, parallel=4, parallel_target=4).run()
    assert "is the first to migrate to QEMU" in done.text and "has died" in done.error
    assert len(moved(lab)) == len(live_moves(lab)) == 2 and outdated(lab) == ["pve1"]


@pytest.mark.many_cases
def test_only_the_first_move_of_an_upgrade_to_a_new_qemu_goes_alone(start):
    others = {str(vmid): VM | {"node": "pve2"} for vmid in range(120, 126)}
    lab = cluster(start, nodes=CLUSTER["nodes"] | {"pve1": {}}, **others)
    done = job(lab, parallel=4, parallel_target=4, to=["pve1", "pve3"], homing="never").succeed()
    first, second, third, *_rest = live_moves(lab)
    assert second.starttime >= first.endtime + 15 and third.starttime < second.endtime
    assert done.text.count("is the first to migrate to QEMU") == 1
