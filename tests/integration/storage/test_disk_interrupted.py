# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``move_disk`` when it is broken off, comes second, or comes to nothing: on a lab in the same process."""

from __future__ import annotations

from typing import Any
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Conflict,
    Lost,
    TaskFailed,
    TimedOut,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.attach import attach
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import move_disk
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.move_disk import run
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from tests.helpers.client import Lab
from tests.helpers.disk_kill import SCENARIO
from tests.helpers.inprocess import Killed, LabSession, together


@pytest.fixture
def lab() -> Lab:
    return start()


def start(**more: Any) -> Lab:
    lab = Lab.from_dict({**SCENARIO, **more})
    lab.advance(15.0)
    return lab


def move(lab: Lab, vmid: int = 101, *disks: str, storage: str = "ceph", **more: Any) -> dict[str, Any]:
    options = {key: more.pop(key) for key in ("check", "wait") if key in more}
    request = DiskRequest(str(vmid), storage, disks, **{"timeout": 0.0, **more})
    return run(LabSession(lab), request, **options)


def tasks(lab: Lab, vmid: int = 101, kind: str = "qmmove") -> list[dict[str, Any]]:
    rows = lab.get("/nodes/pve1/tasks", {"vmid": vmid, "source": "all"})
    return [row for row in rows if row["type"] == kind]


def disk(lab: Lab, key: str, vmid: int = 101) -> str:
    kind = "lxc" if vmid == 200 else "qemu"
    return str(lab.get(f"/nodes/pve1/{kind}/{vmid}/config")[key]).partition(",")[0]


def content(lab: Lab, storage: str, vmid: int = 101) -> set[str]:
    return {row["volid"] for row in lab.get(f"/nodes/pve1/storage/{storage}/content", {"vmid": vmid})}


@pytest.mark.parametrize("release", ["9.1", "9.2"])
def test_a_second_run_adopts_the_disk_and_moves_the_other(release: str) -> None:
    # Before 9.2, the log of the first one does not say where the disk goes.
    lab = start(node_defaults={"release": release})
    first = move(lab, delete=True, wait=False)
    assert [row["to"] for row in first["moves"]] == [None, None]
    assert [row["upid"] for row in tasks(lab)] == [first["task"]]
    second = move(lab, delete=True)
    assert [(row["disk"], row["adopted"]) for row in second["moves"]] == [("scsi0", True), ("virtio0", False)]
    assert len(tasks(lab)) == 2


@pytest.mark.parametrize("apart", [0.0, 0.1, 1.0, 4.0])
def test_two_runs_at_the_same_time_copy_once(lab: Lab, apart: float) -> None:
    results = together(lab, lambda: move(lab), lambda: move(lab), apart=apart)
    assert [result["node"] for result in results] == ["pve1", "pve1"]
    assert disk(lab, "scsi0").startswith("ceph:") and disk(lab, "virtio0").startswith("ceph:")
    assert sum(row["status"] == "OK" for row in tasks(lab)) == 2


def test_a_move_to_elsewhere_is_left_alone(lab: Lab) -> None:
    move(lab, 101, "scsi0", storage="tank", wait=False)
    with pytest.raises(Conflict) as error:
        move(lab, 101, "scsi0")
    assert "is being moved to tank, not to ceph" in error.value.message


def test_another_disk_of_the_guest_is_waited_for(lab: Lab) -> None:
    move(lab, 101, "virtio0", wait=False)
    result = move(lab, 101, "scsi0")
    assert [(row["disk"], row["adopted"]) for row in result["moves"]] == [("scsi0", False)]
    assert disk(lab, "virtio0").startswith("ceph:")


def test_a_shutdown_that_an_interrupted_run_has_started_is_waited_for() -> None:
    lab = start(guests={200: {**SCENARIO["guests"][200], "shutdown": "40s"}})
    send = lab.request

    def dying(method, path, *more, **options):
        answer = send(method, path, *more, **options)
        if path.endswith("/shutdown"):
            raise Killed
        return answer

    with mock.patch.object(lab, "request", dying), pytest.raises(Killed):
        move(lab, 200, storage="tank", allow_stop=True)
    lab.advance(5.0)
    result = move(lab, 200, storage="tank", allow_stop=True)
    assert ([row["disk"] for row in result["moves"]], result["restarted"]) == (["mp0", "rootfs"], True)
    assert len(tasks(lab, 200, "vzshutdown")) == 1


def test_the_time_is_up_and_the_next_run_resumes(lab: Lab) -> None:
    with pytest.raises(TimedOut, match="the move in progress continues") as error:
        move(lab, timeout=1.5)
    details = error.value.details
    assert (details["not_moved"], details["moves"]) == (["scsi0", "virtio0"], [])
    again = move(lab)
    assert [(row["disk"], row["adopted"]) for row in again["moves"]] == [("scsi0", True), ("virtio0", False)]
    assert again["moves"][0]["task"] == details["task"]


def test_the_time_is_up_and_the_move_is_cancelled(lab: Lab) -> None:
    with pytest.raises(TimedOut) as error:
        move(lab, timeout=1.5, on_timeout="cancel")
    assert "was cancelled. scsi0 is dir:101/" in error.value.message
    assert [row["status"] == "OK" for row in tasks(lab)] == [False]
    assert content(lab, "ceph") == set()
    assert error.value.details["not_moved"] == ["scsi0", "virtio0"]


def test_a_cancel_that_comes_too_late_does_not_hide_the_disks_that_never_started(
    lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(move_disk.tasks, "cancel", lambda _session, _upid: None)
    monkeypatch.setattr(move_disk, "CANCELLING", 3600.0)
    with pytest.raises(TimedOut, match="virtio0 is tank:") as error:
        move(lab, timeout=1.5, on_timeout="cancel")
    assert [row["disk"] for row in error.value.details["moves"]] == ["scsi0"]
    assert error.value.details["not_moved"] == ["virtio0"]


@pytest.mark.parametrize("cut", ["before", "after"])
def test_a_request_without_an_answer_is_never_sent_twice(cut: str) -> None:
    fault = {"match": {"method": "POST", "path": "/move_disk$"}, "effect": {"cut": cut}, "count": 1}
    lab = start(faults=[fault])
    if cut == "after":
        assert [row["disk"] for row in move(lab, 101, "scsi0")["moves"]] == ["scsi0"]
        assert len(tasks(lab)) == 1
    else:
        with pytest.raises(Lost) as error:
            move(lab, 101, "scsi0")
        assert "probably not started" in error.value.message
        assert tasks(lab) == []


def test_what_others_have_changed_meanwhile_is_a_conflict_and_not_overwritten(lab: Lab) -> None:
    theirs: list[str] = []

    def by_hand(_number: int) -> None:
        if not theirs and disk(lab, "scsi0").startswith("ceph:"):
            path = "/nodes/pve1/qemu/101/move_disk"
            theirs.append(lab.wait_task(lab.post(path, {"disk": "virtio0", "storage": "dir"})))

    with pytest.raises(Conflict) as error:
        run(LabSession(lab, by_hand), DiskRequest("101", "ceph", timeout=0.0))
    assert theirs == ["OK"] and disk(lab, "virtio0").startswith("dir:")
    assert [row["disk"] for row in error.value.details["moves"]] == ["scsi0"]


def test_a_container_runs_again_although_its_move_failed() -> None:
    lab = start(
        faults=[{"task": "move_volume", "vmid": 200, "phase": "disks", "effect": {"fail": "rsync: broken pipe"}}]
    )
    with pytest.raises(TaskFailed) as error:
        move(lab, 200, "rootfs", storage="tank", allow_stop=True)
    assert "rsync: broken pipe" in error.value.message
    assert "It is still dir:200/" in error.value.message
    assert lab.get("/nodes/pve1/lxc/200/status/current")["status"] == "running"


@pytest.mark.many_cases
def test_a_container_that_was_left_off_is_started_although_the_controller_has_run_for_long() -> None:
    """The time limit counts from the start of this run."""
    request = DiskRequest("200", "tank", ("rootfs",), allow_stop=True, timeout=600.0)
    for limit in range(1, 200):
        lab = start()
        lab.advance(7200.0)

        def stop(number: int, wanted: int = limit) -> None:
            if number >= wanted:
                raise Killed

        try:
            run(LabSession(lab, after=stop), request)
            break
        except Killed:
            run(LabSession(lab), request)
        lab.advance(10.0)
        assert disk(lab, "rootfs", 200).startswith("tank:"), limit
        assert lab.get("/nodes/pve1/lxc/200/status/current")["status"] == "running", limit
    assert limit > 10


def test_without_waiting_the_last_run_starts_the_container() -> None:
    lab = start()
    for _run in ("shuts it down", "moves it", "starts it"):
        move(lab, 200, "rootfs", storage="tank", allow_stop=True, wait=False)
        lab.advance(30.0)
    assert disk(lab, "rootfs", 200).startswith("tank:")
    assert lab.get("/nodes/pve1/lxc/200/status/current")["status"] == "running"


def test_follow_looks_and_starts_nothing(lab: Lab) -> None:
    begun = move(lab, 101, "scsi0", "virtio0", wait=False)
    (row,) = attach(LabSession(lab), [], [begun["task"]], SILENT, wait=True)["tasks"]
    assert (row["state"], row["type"]) == ("done", "qmmove")
    assert len(tasks(lab)) == 1
    assert [row["disk"] for row in move(lab, 101, "scsi0", "virtio0")["moves"]] == ["virtio0"]


def test_check_mode_writes_nothing(lab: Lab) -> None:
    result = move(lab, delete=True, check=True)
    assert result["changed"]
    assert [(row["disk"], row["to"]) for row in result["moves"]] == [("scsi0", None), ("virtio0", None)]
    assert tasks(lab) == []
