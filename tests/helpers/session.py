# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection's session on a lab in process: no sockets, no threads, no real time, the same answers each time."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Executor, Future
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import Connection
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NodeUnreachable, error_from_answer
from ansible_collections.pve.mobility.plugins.module_utils.common.answer import response_data
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot import reader
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    EVERYTHING,
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from tests.helpers.client import Cut, Lab


class Direct:
    """Stands in for ``Session``: reads only, as collecting does."""

    def __init__(self, lab: Lab, node: str) -> None:
        self.lab = lab
        self.node = node
        self.host = f"{node}:8006"
        self.connection = Connection((self.host,), "root@pam")
        self.sent = 0
        self.host_of = self.host_for_estimates = None
        self.encryption = {}
        self.failed_logins = {}
        self.stale_pages = {}
        self.typed_names = set()
        self.new_rows = {}
        self.kernel_links = {}
        self.volume_users = {}
        self.reused = None
        self.clock = SimpleNamespace(monotonic=lambda: lab.now)

    def get(self, path: str, params: dict[str, Any] | None = None, fresh: float = 0.0) -> Any:
        return self._request("GET", path, params)

    def post(self, path: str, params: dict[str, Any] | None = None) -> Any:
        """QEMU's monitor is only asked by POST."""
        assert path.endswith("/monitor")
        return self._request("POST", path, params)

    def _request(self, method: str, path: str, params: dict[str, Any] | None) -> Any:
        self.sent += 1
        plain = {name: int(value) if isinstance(value, bool) else value for name, value in (params or {}).items()}
        try:
            answer = self.lab.request(method, path, plain, node=self.node)
        except Cut as cut:
            raise NodeUnreachable(f"{self.host}: {cut}", node=None) from None
        if answer.status >= 400:
            body = answer.body or {}
            raise error_from_answer(answer.status, answer.reason, body.get("errors"), method, path, self.host)
        return response_data(answer.body)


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
    session: Any = Direct(lab, node)
    with (
        patch.object(reader, "Session", lambda _connection: session),
        patch.object(reader, "ThreadPoolExecutor", AtOnce),
    ):
        return collect_snapshot(session, SnapshotParts(parts))
