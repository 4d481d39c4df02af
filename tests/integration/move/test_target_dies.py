# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The target node dies during a move: the failure is reported soon, with where the guest is and what was left."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Lost, TaskFailed
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.attach import attach
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from pve_lab.control import Control
from pve_lab.sim.engine import Sim
from tests.helpers import drain_case
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession

LEFT = ["local:120/vm-120-disk-0.qcow2 on pve3"]
SHARED = {"scsi0": "nfs:4G"}


def start(**guest: Any) -> Lab:
    """VM 120 on pve1; 1 MiB/s for migrations."""
    lab = Lab.from_dict(
        {
            "nodes": ["pve1", "pve2", "pve3"],
            "datacenter": {"bwlimit": {"migration": 1024}},
            "storages": {
                "local": {"type": "dir", "path": "/var/lib/vz", "content": "images"},
                "tank": {"type": "zfspool", "pool": "tank", "content": "images"},
                "nfs": {"type": "nfs", "server": "10.0.0.9", "export": "/vms", "content": "images"},
            },
            "guests": {120: {"node": "pve1", "name": "build", "memory": "32M", "scsi0": "local:64M", **guest}},
            "ha": {"settled": True},
        }
    )
    lab.advance(30.0)
    return lab


def die(lab: Lab, action: str, node: str = "pve3", after: float = 10.0) -> None:
    """Let a node die ``after`` seconds."""

    def run() -> Sim:
        yield lab.engine.sleep(after)
        Control(lab.cluster, lab.gateway).handle("POST", "/lab/node", {"node": node, "action": action})

    lab.engine.spawn(run())


def move(lab: Lab, wait: bool = True) -> dict[str, Any]:
    session = LabSession(lab)
    request = MoveRequest("120", ("pve3",), timeout=3600)
    return migrate_one(session, request, wait=wait)


def failure(lab: Lab) -> TaskFailed:
    with pytest.raises(TaskFailed) as caught:
        move(lab)
    return caught.value


@pytest.mark.parametrize("action", ["halt", "power-off"])
@pytest.mark.parametrize(("guest", "left"), [({}, LEFT), (SHARED, []), ({**SHARED, "ha": True}, [])])
def test_the_guest_runs_on_at_its_source(action: str, guest: dict[str, Any], left: list[str]) -> None:
    lab = start(memory="1G", memory_used="500M", **guest)
    die(lab, action, after=25.0)
    began = lab.now
    error = failure(lab)
    assert lab.now - began < 25 + 60
    assert {key: error.details[key] for key in ("node", "status", "lock", "leftovers")} == {
        "node": "pve1",
        "status": "running",
        "lock": None,
        "leftovers": left,
    }
    task = lab.cluster.tasks.find(error.details["task"])
    assert task is not None and not task.running, "nothing holds the guest any more"


def test_follow_reports_a_move_that_hangs_and_leaves_it_to_migrate_to_end_it() -> None:
    lab = start()
    die(lab, "power-off")
    handle = move(lab, wait=False)["follow"]
    row = attach(LabSession(lab), [handle], [], SILENT, wait=True)["guests"][0]
    assert lab.now < 30 + 10 + 60
    assert (row["state"], row["failure"]["lock"], row["failure"]["leftovers"]) == ("failed", "migrate", LEFT)
    assert [task.id for task in lab.cluster.tasks.running("pve1")] == ["120"], "follow changes nothing"
    assert failure(lab).details["lock"] is None


@pytest.mark.parametrize("action", ["halt", "power-off"])
def test_a_guest_that_had_just_arrived_is_not_said_to_run(action: str) -> None:
    lab = start(**SHARED)

    def arrived() -> Sim:
        while lab.cluster.fs.vmlist[120].node != "pve3":
            yield lab.engine.sleep(0.1)
        die(lab, action, after=0.3)

    lab.engine.spawn(arrived())
    error = failure(lab)
    assert (error.details["node"], error.details["status"]) == ("pve3", "unknown")
    assert lab.now < 30 + 120


def test_a_copy_that_is_brought_up_to_date_first_is_not_waited_for() -> None:
    disk = {"storage": "tank", "size": "8G", "used": "4G", "write_rate": "5M"}
    lab = start(scsi0=disk, replicate={"pve3": {"rate": 1, "last_sync": "2h"}})
    die(lab, "power-off", after=60.0)
    with pytest.raises(Lost, match="pve3 went offline"):
        move(lab)
    assert lab.now < 30 + 60 + 60
    assert not list(lab.cluster.tasks.running("pve1"))


@pytest.mark.parametrize("action", ["halt", "power-off"])
def test_a_drain_takes_the_guests_elsewhere(action: str, tmp_path: Path) -> None:
    guests = {vmid: drain_case.CLUSTER["guests"][vmid] for vmid in (102, 104, 105)}
    lab = drain_case.start(guests=guests, datacenter={"bwlimit": {"migration": 102400}})

    def moving() -> Sim:
        while not (tasks := [task for task in lab.cluster.tasks.running("pve1") if task.id == "102"]):
            yield lab.engine.sleep(0.5)
        while "mirror-" not in (log := " ".join(tasks[0].lines)):
            yield lab.engine.sleep(0.5)
        die(lab, action, log.partition("to node '")[2].partition("'")[0], after=2.0)

    lab.engine.spawn(moving())
    result = drain_case.drain(lab, tmp_path / "journal")
    assert result["empty"]
    assert lab.now < 30 + 240
    dead = next(name for name, node in lab.cluster.nodes.items() if not node.powered)
    assert drain_case.where(lab)[102] not in ("pve1", dead)
    assert any(f"tank:vm-102-disk-0 on {dead}" in text for text in result["warnings"])
