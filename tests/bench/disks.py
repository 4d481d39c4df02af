# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What moving a disk costs, and how near emptying a storage comes to its floor."""

from __future__ import annotations

from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import drain_storage
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.move_disk import run
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from ansible_collections.pve.mobility.plugins.module_utils.planning.storage.storage_drain import DrainOptions
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession

DISKS = 300
NODES = 6
PARALLEL = 8
LIMIT = 51_200
"""KiB/s of each move: below what the lab's storages can do, so that it is the floor."""


def measure(tiny: bool = False) -> dict[str, float]:
    return _requests() | _drain(4 if tiny else DISKS)


def _cluster(guests: dict[int, dict[str, Any]], nodes: int = 1) -> dict[str, Any]:
    return {
        "name": "disks",
        "nodes": [f"pve{number + 1}" for number in range(nodes)],
        "storages": {
            "old": {"type": "rbd", "pool": "old", "content": "images,rootdir", "size": "40T"},
            "new": {"type": "rbd", "pool": "new", "content": "images,rootdir", "size": "40T"},
        },
        "guests": guests,
    }


def _requests() -> dict[str, float]:
    """Requests of a no-op and of a move of one disk, without those that only follow it."""
    lab = Lab.from_dict(_cluster({100: {"node": "pve1", "disk": "old:8G", "running": False}}))
    lab.advance(15.0)
    request = DiskRequest("100", "new", ("scsi0",), delete=True, timeout=0.0)
    polls = 0

    class Counting(LabSession):
        def _send_to_any_host(self, method: str, path: str, params: dict[str, Any]) -> Any:
            nonlocal polls
            polls += "/tasks/" in path
            return super()._send_to_any_host(method, path, params)

    session = Counting(lab)
    run(session, request)
    moved = session.sent - polls
    again = LabSession(lab)
    run(again, request)
    return {"move_disk_requests": moved, "move_disk_polls": polls, "move_disk_noop_requests": again.sent}


def _drain(disks: int) -> dict[str, float]:
    """Time for disks of 4 to 36 GiB on one storage, against all bytes at the bandwidth that is allowed."""
    took, _requests = emptied(disks)
    floor = sum(_gigabytes(number) for number in range(disks)) * 2**30 / (LIMIT * 1024 * PARALLEL)
    return {"drain_storage_ratio": round(took / floor, 3)}


def _gigabytes(number: int) -> int:
    return 4 + number * 7 % 33


def emptied(disks: int) -> tuple[float, float]:
    """Seconds of the lab that it took to empty a storage, and requests for each disk."""
    guests = {
        1000 + number: {
            "node": f"pve{number % NODES + 1}",
            "name": f"g{number}",
            "memory": "1G",
            "disk": {"storage": "old", "size": f"{_gigabytes(number)}G", "used": f"{_gigabytes(number)}G"},
            "running": number % 3 == 0,
        }
        for number in range(disks)
    }
    lab = Lab.from_dict(_cluster(guests, NODES))
    lab.advance(15.0)
    session, began = LabSession(lab), lab.now
    request = drain_storage.StorageDrainRequest("old", DrainOptions(("new",)), PARALLEL, LIMIT)
    result = drain_storage.run(session, request)
    assert result["empty"], result["stays"]
    assert sum(len(row["moves"]) for row in result["done"]) == disks
    return lab.now - began, round(session.sent / disks, 1)
