# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A storage with each kind of content, and how to drain it."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.drain_storage import (
    StorageDrainRequest,
    run,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.storage.storage_drain import DrainOptions
from ansible_collections.pve.mobility.plugins.module_utils.work.report import Report, Row
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal import progress
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession

CLUSTER: dict[str, Any] = {
    "name": "drain",
    "nodes": ["pve1", "pve2"],
    "storages": {
        "old": {"type": "nfs", "server": "10.0.0.9", "export": "/old", "content": "images,rootdir,iso", "size": "4T"},
        "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "2T"},
        "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T", "sparse": True},
    },
    "guests": {
        100: {
            "node": "pve1",
            "name": "web",
            "disks": {
                "scsi0": {"storage": "old", "size": "8G", "used": "2G"},
                "scsi1": {"storage": "old", "size": "4G", "used": "1G"},
            },
        },
        101: {
            "node": "pve2",
            "name": "rests",
            "disk": {"storage": "old", "size": "6G", "used": "2G"},
            "running": False,
        },
        102: {
            "node": "pve2",
            "name": "small",
            "disk": {"storage": "old", "size": "2G", "used": "1G"},
            "running": False,
        },
        103: {"node": "pve1", "name": "elsewhere", "disk": "ceph:8G", "running": False},
        200: {"node": "pve2", "type": "ct", "name": "dns", "disk": {"storage": "old", "size": "2G", "used": "1G"}},
    },
}


def start(**more: Any) -> Lab:
    lab = Lab.from_dict({**CLUSTER, **more})
    lab.advance(15.0)
    return lab


class Printed(Report):
    """Keeps the lines that a user reads."""

    def __init__(self) -> None:
        self.lines: list[str] = []

    def show(self, rows: Iterable[Row]) -> None:
        self.lines += map(progress.line, rows)


def drain(
    lab: Lab,
    session: LabSession | None = None,
    storage: str = "old",
    check: bool = False,
    report: Report | None = None,
    **more: Any,
) -> dict[str, Any]:
    outer = {key: more.pop(key) for key in ("parallel", "start_for", "timeout", "bwlimit") if key in more}
    request = StorageDrainRequest(storage, DrainOptions(**{"allow_stop": True, "targets": ("ceph",), **more}), **outer)
    session = session or LabSession(lab)
    return run(session, request, report or Printed(), check=check)
