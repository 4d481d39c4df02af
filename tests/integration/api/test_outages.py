# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""API hosts that restart, and single answers that fail, while long work is in progress."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, NodeUnreachable
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import move_disk
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from tests.helpers import drain_case, drain_kill
from tests.helpers.client import Lab
from tests.helpers.drain_case import MOVED, drain, where
from tests.helpers.inprocess import LabSession, together
from tests.integration.node.maintenance import run_on
from tests.integration.node.readiness import ready
from tests.integration.replication import replicas
from tests.integration.storage import drain_storage_case

Work = Callable[[Lab, LabSession, Path], None]


def failing(lab: Lab, number: int, count: int = 1) -> LabSession:
    """A session of which reads fail, from the given one on."""
    fault = {"match": {"method": "GET"}, "effect": {"status": 500, "reason": "no luck"}, "count": count}

    def before(sent: int) -> None:
        if sent == number:
            lab.cluster.faults.add(fault)

    return drain_case.session(lab, before)


def test_a_node_that_is_shut_down_still_tells_the_time(tmp_path: Path) -> None:
    lab = drain_case.start()
    run_on(lab, "pve1", "systemctl reboot")
    lab.advance(2.0)
    assert lab.request("GET", "/nodes/pve1/time").status == 500
    assert abs(ready(lab, checks=[])["time"] - lab.engine.now) <= 2


@pytest.mark.many_cases
def test_no_single_answer_ends_a_drain(tmp_path: Path) -> None:
    lab = drain_case.start()
    used = drain_case.session(lab)
    drain(lab, tmp_path / "first", used)
    for number in range(60, used.sent, 31):
        lab = drain_case.start()
        result = drain(lab, tmp_path / str(number), failing(lab, number))
        assert result["empty"], number
        assert {vmid for vmid, node in where(lab).items() if node != "pve1"} >= MOVED, number


def test_a_drain_waits_for_the_only_api_host(tmp_path: Path) -> None:
    lab = drain_case.start(nodes={"pve1": {}, "pve2": {}, "pve3": {}, "pve4": {}, "pve5": {"boot": "240s"}})

    def before(sent: int) -> None:
        if sent == 150:
            run_on(lab, "pve5", "systemctl reboot")

    to = ["pve2", "pve3", "pve4"]
    result = drain(lab, tmp_path / "journal", LabSession(lab, before, node="pve5"), to=to, parallel=1)
    assert result["empty"] and result["summary"]["moved"] == len(MOVED)
    assert lab.cluster.nodes["pve5"].boot_time > lab.engine.epoch


def migrate(lab: Lab, session: LabSession) -> None:
    request = MoveRequest("101", ("pve3",), timeout=3600)
    assert migrate_one(session, request)["moved"]


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("start", "work", "first", "step"),
    [(drain_case.start, migrate, 20, 5), (drain_storage_case.start, drain_storage_case.drain, 62, 11)],
    ids=["migrate", "drain_storage"],
)
def test_no_single_answer_ends_other_long_work(start: Any, work: Any, first: int, step: int) -> None:
    used = LabSession(lab := start())
    work(lab, used)
    for number in range(first, used.sent, step):
        lab, refusal = start(), ""
        try:
            work(lab, failing(lab, number))
        except Blocked as error:
            refusal = error.message
        # Only before the migration, a check that could not be made refuses it.
        assert not refusal or ("storages could not be read" in refusal and lab.cluster.guest(101).node == "pve1")


# ---------------------------------------------------------------- each request once


def drained(lab: Lab, session: LabSession, folder: Path) -> None:
    """A guest is shut down at the end, and started again."""
    assert drain(lab, folder / "journal", session, pinned="stop")["empty"]


def emptied(lab: Lab, session: LabSession, _folder: Path) -> None:
    # What a node did not tell in time, the next run moves.
    assert drain_storage_case.drain(lab, session)["empty"] or drain_storage_case.drain(lab)["empty"]


def disks(lab: Lab, session: LabSession, _folder: Path) -> None:
    """Of a container, which is stopped for it."""
    result = move_disk.run(session, DiskRequest("200", "ceph", allow_stop=True))
    assert result["changed"] and result["restarted"]


def migrated(vmid: int) -> Work:
    def work(lab: Lab, session: LabSession, _folder: Path) -> None:
        assert migrate_one(session, MoveRequest(str(vmid), ("pve3",)))["node"] == "pve3"

    return work


def replicated(lab: Lab, session: LabSession, _folder: Path) -> None:
    """The new copy comes first, then the old one goes."""
    replicas.declare(lab, 101, session, replicas=["pve1", "pve2"], wait_for_sync=True)


WORK: dict[str, tuple[Callable[[], Lab], Work, int]] = {
    "drain": (drain_kill.start, drained, 11),
    "drain_storage": (drain_storage_case.start, emptied, 7),
    "move_disk": (drain_storage_case.start, disks, 1),
    "migrate": (drain_case.start, migrated(101), 2),
    "migrate under HA": (drain_case.start, migrated(100), 2),
    "replication_job": (drain_case.start, replicated, 2),
}
"""Where, what, and of how many requests one is tried."""


def truth(lab: Lab) -> Any:
    """Where guests are and run, on which storages their disks are, who has copies; and what was moved how often."""
    lab.advance(30.0)
    configs = {vmid: lab.cluster.config(entry).current for vmid, entry in lab.cluster.fs.vmlist.items()}
    volumes = {
        (vmid, key): value.partition(":")[0]
        for vmid, config in configs.items()
        for key, value in config.items()
        if key.startswith(("scsi0", "scsi1", "rootfs", "mp", "unused"))
    }
    moved = [
        (task.type, task.id)
        for node in lab.cluster.nodes
        for task in lab.cluster.tasks.of_node(node)
        if task.type in ("qmigrate", "vzmigrate", "qmmove", "move_volume") and task.exitstatus == "OK"
    ]
    copies = sorted((row["guest"], row["target"]) for row in lab.get("/cluster/replication"))
    return where(lab), drain_case.running(lab), volumes, sorted(moved), copies


@pytest.mark.many_cases
@pytest.mark.parametrize("name", ["migrate", "migrate under HA", "replication_job"])
@pytest.mark.parametrize("apart", [1.0, 3.0, 15.0])
def test_two_runs_at_the_same_time_do_what_one_does(name: str, apart: float, tmp_path: Path) -> None:
    start, work, _step = WORK[name]
    work(lab := start(), LabSession(lab), tmp_path)
    expected = truth(lab)
    lab = start()
    assert together(lab, *[lambda: work(lab, LabSession(lab), tmp_path)] * 2, apart=apart) == [None, None]
    assert truth(lab) == expected


@pytest.mark.many_cases
@pytest.mark.parametrize("name", WORK)
def test_a_request_that_nobody_carries_out_loses_nothing(name: str, tmp_path: Path) -> None:
    """After the first write; what fails before that has changed nothing."""
    start, work, step = WORK[name]
    lab, first = start(), 0
    lab.gateway.log.clear()

    def judged(sent: int) -> None:
        nonlocal first
        first = sent if lab.gateway.log.writes == 0 else first

    used = LabSession(lab, judged)
    work(lab, used, tmp_path)
    expected = truth(lab)
    for number in range(first + 1, used.sent + 1, step):
        (folder := tmp_path / str(number)).mkdir()

        def before(sent: int, wanted: int = number) -> None:
            if sent == wanted:
                raise NodeUnreachable("pve1 does not answer.", 595, node="pve1")

        work(lab := start(), LabSession(lab, before), folder)
        assert truth(lab) == expected, number
