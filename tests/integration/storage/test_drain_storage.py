# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``drain_storage``: everything is found, the disks move, the rest is said, and an interruption does no harm."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid, TaskFailed, TimedOut
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.drain_storage import (
    from_options,
)
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed, LabSession, together
from tests.integration.replication.replicas import control
from tests.integration.storage.drain_storage_case import CLUSTER, Printed, drain, start


def content(lab: Lab, storage: str = "old") -> set[int]:
    rows = lab.get(f"/nodes/pve1/storage/{storage}/content")
    return {row["vmid"] for row in rows if row["content"] in ("images", "rootdir")}


def most_at_once(lab: Lab) -> int:
    """How many moves ran at the same time, at most."""
    rows = [row for node in ("pve1", "pve2") for row in lab.get(f"/nodes/{node}/tasks", {"limit": 100})]
    moves = [row for row in rows if row["type"] in ("qmmove", "move_volume")]
    return max(sum(1 for other in moves if other["starttime"] <= row["starttime"] < other["endtime"]) for row in moves)


@pytest.mark.main_path
@pytest.mark.plain_cluster("disks")
def test_the_storage_is_empty_afterwards_and_a_second_run_does_nothing() -> None:
    lab = start()
    plan = drain(lab, check=True)
    assert [(row["vmid"], row["disks"]) for row in plan["planned"]] == [
        (100, ["scsi0", "scsi1"]),
        (101, ["scsi0"]),
        (102, ["scsi0"]),
        (200, ["rootfs"]),
    ]
    assert content(lab) == {100, 101, 102, 200}, "check mode moves nothing"
    result = drain(lab, parallel=2)
    assert (result["changed"], result["empty"], result["stays"], result["waiting"]) == (True, True, [], [])
    assert sorted(row["vmid"] for row in result["done"]) == [100, 101, 102, 200]
    assert content(lab) == set()
    assert most_at_once(lab) == 2
    assert lab.get("/nodes/pve2/lxc/200/status/current")["status"] == "running"
    again = drain(lab)
    assert (again["changed"], again["empty"], again["planned"]) == (False, True, [])


@pytest.mark.plain_cluster("disks")
def test_a_guest_that_fails_does_not_stop_the_others() -> None:
    lab = start(faults=[{"task": "qmmove", "vmid": 101, "phase": "disks", "effect": {"fail": "no luck"}}])
    printed = Printed()
    with pytest.raises(TaskFailed) as error:
        drain(lab, report=printed)
    assert any(line.startswith("  101 rests  old → ceph  failed: The move of scsi0") for line in printed.lines)
    assert "storage migration failed: no luck" in error.value.message
    assert "4 disks moved. Fix" in error.value.message
    assert content(lab) == {101}
    details = error.value.details
    assert [row["vmid"] for row in details["done"] if row["state"] == "failed"] == [101]
    assert details["changed"]
    assert [(row["guest"], row["why"]) for row in details["stays"]] == [(101, "the move of 101 rests failed")]


@pytest.mark.plain_cluster("disks")
def test_after_the_window_nothing_begins_and_the_next_run_goes_on() -> None:
    lab = start()
    result = drain(lab, parallel=1, start_for=1.0)
    assert [row["vmid"] for row in result["done"]] == [100], "what had begun came to its end, both disks"
    assert len(result["done"][0]["moves"]) == 2
    assert [row["vmid"] for row in result["waiting"]] == [101, 102, 200]
    assert not result["empty"]
    assert drain(lab)["empty"]


def copied(lab: Lab) -> int:
    rows = [row for node in ("pve1", "pve2") for row in lab.get(f"/nodes/{node}/tasks", {"limit": 200})]
    return sum(row["type"] in ("qmmove", "move_volume") and row["status"] == "OK" for row in rows)


@pytest.mark.many_cases
@pytest.mark.plain_cluster("disks")
def test_killed_at_any_request_the_next_run_empties_it() -> None:
    for limit in range(20, 400, 19):
        lab = start()

        def stop(number: int, wanted: int = limit) -> None:
            if number == wanted:
                raise Killed

        try:
            drain(lab, LabSession(lab, after=stop))
        except Killed:
            lab.advance(1.0)
        result = drain(lab)
        assert result["empty"], limit
        lab.advance(30.0)
        assert lab.get("/nodes/pve2/lxc/200/status/current")["status"] == "running", limit
        assert copied(lab) == 5, "each disk was copied once"


CONTAINER = {
    "node": "pve2",
    "type": "ct",
    "name": "dns",
    "disks": {"rootfs": {"storage": "old", "size": "1G"}, "mp0": {"storage": "old", "size": "1G", "mp": "/srv"}},
}


def killed(lab: Lab, limit: int) -> bool:
    """Whether a run was really killed, after the answer to that request. They count from its first write."""
    counted = 0

    def stop(_number: int) -> None:
        nonlocal counted
        if counted or not session.last.startswith("GET"):
            counted += 1
        if counted >= limit:
            raise Killed

    session = LabSession(lab, after=stop)
    try:
        drain(lab, session)
    except Killed:
        return True
    return False


def power(lab: Lab, action: str, auth: str = "root-token") -> None:
    assert lab.wait_task(lab.post(f"/nodes/pve2/lxc/200/status/{action}", auth=auth)) == "OK"


def runs(lab: Lab) -> bool:
    lab.advance(30.0)
    return bool(lab.get("/nodes/pve2/lxc/200/status/current")["status"] == "running")


def moved_and_off() -> Lab:
    """A run was killed when the container had moved, just before it would have been started."""
    lab = start(guests={200: CONTAINER})

    def stop(_number: int) -> None:
        if session.last.endswith("/status/start"):
            raise Killed

    session = LabSession(lab, before=stop)
    with pytest.raises(Killed):
        drain(lab, session)
    lab.advance(15.0)
    assert not content(lab)
    return lab


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [pytest.param(False, marks=pytest.mark.long), True])
def test_a_container_runs_again_whenever_the_run_before_was_killed(ha: bool) -> None:
    left_off = 0
    for limit in range(1, 200):
        lab = start(guests={200: {**CONTAINER, "ha": ha}})
        if not killed(lab, limit):
            break
        lab.advance(float(limit % 3 * 8))
        left_off += not content(lab) and lab.get("/nodes/pve2/lxc/200/status/current")["status"] == "stopped"
        assert drain(lab)["empty"], limit
        assert runs(lab), limit
        assert drain(lab)["changed"] is False, limit
    assert left_off > 2


def test_a_container_that_was_left_off_is_planned_and_started() -> None:
    lab = moved_and_off()
    assert drain(lab, allow_stop=False)["changed"] is False
    plan = drain(lab, check=True)
    assert [(row["vmid"], row["disks"]) for row in plan["planned"]] == [(200, [])]
    assert (plan["changed"], plan["empty"], runs(lab)) == (True, True, False)
    result = drain(lab)
    assert [(row["vmid"], row["state"], row["moves"]) for row in result["done"]] == [(200, "started", [])]
    assert (result["changed"], result["empty"], runs(lab)) == (True, True, True)


@pytest.mark.parametrize(
    "actions",
    [
        [("start", "root-token"), ("shutdown", "root-token")],
        [("start", "root-ticket"), ("shutdown", "root-ticket")],
        [("start", "root-ticket"), ("stop", "root-token")],
    ],
)
def test_a_container_that_was_stopped_on_purpose_stays_off(actions: list[tuple[str, str]]) -> None:
    lab = moved_and_off()
    for action, auth in actions:
        power(lab, action, auth)
    lab.advance(15.0)
    assert (drain(lab)["changed"], runs(lab)) == (False, False)


@pytest.mark.parametrize("auth", ["root-ticket", "root-token"])
def test_a_container_that_others_stopped_or_that_was_stopped_hard_moves_and_stays_off(auth: str) -> None:
    lab = start(guests={200: CONTAINER})
    power(lab, "shutdown" if auth == "root-ticket" else "stop", auth)
    assert drain(lab)["empty"]
    assert (drain(lab)["changed"], runs(lab)) == (False, False)


@pytest.mark.parametrize("apart", [9.0, 11.0, 13.0, 15.0, 17.0, 22.0])
def test_a_container_that_another_run_is_moving_is_left_to_that_run(apart: float) -> None:
    mounts = {f"mp{number}": {"storage": "old", "size": "2G", "used": "1G", "mp": f"/{number}"} for number in range(3)}
    disks = {**CONTAINER["disks"], **mounts}
    lab = start(guests={200: {**CONTAINER, "disks": disks}, 103: CLUSTER["guests"][103]})
    results = together(lab, lambda: drain(lab), lambda: drain(lab, storage="tank"), apart=apart)
    assert [result["empty"] for result in results] == [True, True]
    assert runs(lab)


@pytest.mark.plain_cluster("disks")
def test_the_time_is_up() -> None:
    lab = start()
    with pytest.raises(TimedOut) as error:
        drain(lab, timeout=2.0, parallel=1)
    assert "3 moves did not start" in error.value.message
    for _run in range(100):
        with suppress(TimedOut):
            assert drain(lab, timeout=2.0)["empty"]
            break
    assert not content(lab)
    assert copied(lab) == 5, "each disk was copied once"


@pytest.mark.plain_cluster("disks")
def test_two_runs_at_the_same_time_copy_each_disk_once() -> None:
    lab = start()
    results = together(lab, lambda: drain(lab), lambda: drain(lab), apart=2.0)
    assert [result["empty"] for result in results] == [True, True]
    assert copied(lab) == 5


@pytest.mark.plain_cluster("disks")
def test_what_stays_says_why() -> None:
    guests = {vmid: dict(row) for vmid, row in CLUSTER["guests"].items()}
    guests[101] = {**guests[101], "snapshots": ["before"]}
    lab = start(guests=guests)
    result = drain(lab, allow_stop=False)
    assert {row["guest"]: row["why"] for row in result["stays"]} == {
        101: "scsi0 of 101 rests is held by snapshots (before)",
        200: "200 dns is a running container",
    }
    assert content(lab) == {101, 200}


def test_a_replica_of_a_disk_that_has_moved_is_called_old() -> None:
    fast = {"type": "zfspool", "pool": "fast", "content": "images", "size": "1T", "sparse": True}
    guest = {"node": "pve1", "name": "db", "disk": "tank:8G", "replicate": ["pve2"]}
    lab = start(storages={"tank": CLUSTER["storages"]["tank"], "fast": fast}, guests={100: guest})
    before, after = (drain(lab, storage="tank", targets=("fast",), check=check) for check in (True, False))
    assert [row["why"] for row in before["stays"]] == ["it is the replica of a volume of 100 db (job 100-0)"]
    assert [row["why"].partition(":")[0] for row in after["stays"]] == ["it is an old replica"]
    assert "(pvesm free tank:vm-100-disk-0 on pve2)" in after["stays"][0]["remedy"]


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"storage": ""}, "storage is empty"),
        ({"storage": "old", "parallel": 0}, "parallel must be at least 1"),
        ({"storage": "old", "reserve": 100}, "reserve must be"),
    ],
)
def test_options_that_make_no_sense(options: dict[str, Any], words: str) -> None:
    with pytest.raises(Invalid) as error:
        from_options(options)
    assert words in error.value.message


def test_a_target_that_is_not_there() -> None:
    with pytest.raises(Invalid) as error:
        drain(start(), targets=("nope",))
    assert "There is no storage nope on any node. Available storages: ceph, tank, weekly." in error.value.message


def test_a_node_that_is_not_there() -> None:
    with pytest.raises(Invalid, match=r"The cluster has no node pve7; its nodes are: pve1, pve2"):
        drain(start(), only_nodes=frozenset({"pve7"}))


def test_a_node_without_the_storage_may_be_off() -> None:
    storages = {"old": {"type": "dir", "path": "/old", "content": "images", "nodes": ["pve1"], "size": "1T"}}
    lab = Lab.from_dict({"name": "off", "nodes": ["pve1", "pve2"], "storages": storages})
    lab.advance(15.0)
    control(lab, "POST", "/lab/node", node="pve2", action="power-off")
    lab.advance(60.0)
    found = drain(lab, targets=(), check=True)
    assert (found["empty"], found["unseen"]) == (True, {})
