# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Cut the power of a node at a chosen moment of a migration from it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession

SLOW = {"datacenter": {"bwlimit": {"migration": 400}}}


def start(*, master: str = "pve3", **more: Any) -> Lab:
    guest = {"node": "pve1", "name": "app", "memory": "64M", "disk": "shr:1G", "ha": True}
    lab = Lab.from_dict({
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": {"shr": {"type": "dir", "path": "/srv", "content": "images", "shared": True}},
        "guests": {130: guest | more.pop("guest", {})},
        "ha": {"master": master},
        **more,
    })  # fmt: skip
    lab.advance(26)
    return lab


def migrate(lab: Lab, target: str, before: Callable[[int], None] | None = None) -> dict[str, Any]:
    session = LabSession(lab, before, node="pve3")
    return migrate_one(session, MoveRequest("130", (target,)))


def power_cut(lab: Lab, moment: Callable[[], bool], back_after: float | None = None) -> Callable[[int], None]:
    """Before the first request from ``moment`` on, pve1 loses its power."""
    source = lab.cluster.nodes["pve1"]
    cut: list[int] = []

    def before(number: int) -> None:
        if not cut and moment():
            cut.append(number)
            lab.cluster.power_off(source)
            if back_after is not None:
                lab.cluster.power_on(source, boot_seconds=back_after)

    return before


def arriving(lab: Lab) -> bool:
    return 130 in lab.cluster.nodes["pve2"].running | lab.cluster.nodes["pve3"].running


def handed_over(lab: Lab) -> None:
    """Let pve1 lose its power when the guest runs on pve2, and is still locked."""

    def cut() -> Any:
        while getattr(lab.cluster.nodes["pve2"].running.get(130), "qmpstatus", "") != "running":
            yield lab.engine.sleep(0.1)
        lab.cluster.power_off(lab.cluster.nodes["pve1"])

    lab.engine.spawn(cut())
