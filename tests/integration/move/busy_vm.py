# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A VM whose live migration does not converge, and the progress that is printed."""

from __future__ import annotations

from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.work.report import Report
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.progress import line
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession

BUSY = {"memory": "4G", "memory_used": "2G", "dirty_rate": "100G", "working_set": "500M"}


class Lines(Report):
    def __init__(self) -> None:
        self.lines: list[str] = []

    def show(self, rows: Any) -> None:
        self.lines += map(line, rows)


def migrate(lab: Lab, report: Report | None = None, **options: Any) -> dict[str, Any]:
    session = LabSession(lab)
    return migrate_one(session, MoveRequest("100", ("pve2",), **options), report or Report())
