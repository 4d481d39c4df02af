# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection's session on a lab in process: no sockets, no threads, no real time, the same answers each time."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Executor, Future
from typing import Any
from unittest.mock import patch

from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot import reader
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    EVERYTHING,
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession


class AtOnce(Executor):
    """Does the work as it is handed in, so that its order is always the same."""

    def __init__(self, *_size: Any, **_names: Any) -> None:
        pass

    def submit(self, work: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        future: Future[Any] = Future()
        future.set_result(work(*args, **kwargs))
        return future


def snapshot(lab: Lab, node: str, parts: frozenset[str] = EVERYTHING) -> ClusterState:
    """What ``cluster_info`` would read through ``node``; by default everything but the history."""
    with patch.object(reader, "ThreadPoolExecutor", AtOnce):
        return collect_snapshot(LabSession(lab, node=node), SnapshotParts(parts))
