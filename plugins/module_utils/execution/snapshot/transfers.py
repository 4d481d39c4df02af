# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What recent migrations and replication runs tell about the addresses of their targets."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from functools import partial
from typing import Any

from ...api.read import get_or_none
from ...api.replication_log import read_job_log
from ...api.task_list import (
    MIGRATIONS,
    ListedTask,
    TaskList,
    cluster_tasks,
)
from ...common.grouped import group_by_key
from ...model.replication.jobs import ReplicationJob, parse_replication_job
from .reader import Reader

RECENT = 24 * 3600
"""Seconds for which a transfer that has worked counts."""
RECENT_FAILURE = 3600
"""Seconds for which a migration that has found no address raises doubt."""
MOST_LOGS = 10
"""The most logs of migrations that are read. The list of tasks does not name their targets."""

_ADDRESS_USED = re.compile(r"starting migration of (?:VM|CT) \d+ to node '([^']+)' \(([\da-f.:]+)\)")
_NETWORK_USED = re.compile(r"using (?:in)?secure transmission over ([\da-f.:]+/\d+),")
_ADDRESS_REFUSED = re.compile(r"HostKeyAlias=([^']+)'.* -migration_network '?([\da-f.:]+/\d+)'? -get_migration_ip")


def failed_networks(tasks: TaskList, now: int) -> dict[str, list[str]]:
    """Return by node the networks in which a migration has just asked for its address in vain.

    :param tasks: the tasks of the whole cluster.
    """
    recent = (task for task in tasks.of_type(*MIGRATIONS) if task.end > now - RECENT_FAILURE)
    matches = (_ADDRESS_REFUSED.search(task.exitstatus or "") for task in recent)
    return group_by_key(sorted({(match[1], match[2]) for match in matches if match}))


class TransferReading:
    """Reads the logs of transfers that have worked. What cannot be read is no evidence.

    :ivar reached: pairs of a node, and an address or network at which it was reached.
    """

    def __init__(self, reader: Reader, targets: Collection[str], now: int) -> None:
        self._reader = reader
        self._targets = targets
        self._since = now - RECENT
        self.reached: set[tuple[str, str]] = set()

    def read(self, online: Collection[str]) -> None:
        """Read recent logs of migrations and replication, and collect the addresses that they reached.

        :param online: the nodes whose logs can be read.
        """
        moves = cluster_tasks(self._get_rows_or_empty).on_node(*online).of_type(*MIGRATIONS).succeeded()
        recent = [move for move in moves if move.end > self._since]
        recent.sort(key=lambda move: -move.end)
        jobs = [
            job
            for job in map(parse_replication_job, self._get_rows_or_empty("/cluster/replication"))
            if job.source in online
        ]
        # One job for each target is enough.
        chosen = {job.target: job for job in jobs if job.target in self._targets and not job.disabled}
        steps = [partial(self._read_migration, move) for move in recent[:MOST_LOGS]]
        self._reader.each([*steps, *(partial(self._read_replication, job) for job in chosen.values())])

    def _read_migration(self, task: ListedTask) -> None:
        """Add the target and the address that the log of a migration names to ``reached``."""
        for row in self._get_rows_or_empty(f"/nodes/{task.node}/tasks/{task.upid}/log"):
            if match := _ADDRESS_USED.search(str(row["t"])):
                self.reached.add((match[1], match[2]))

    def _read_replication(self, job: ReplicationJob) -> None:
        """Add the target and the network of a job's recent successful run to ``reached``."""
        rows = self._get_rows_or_empty(f"/nodes/{job.source}/replication", {"guest": job.guest})
        state = next((item for item in map(parse_replication_job, rows) if item.id == job.id), None)
        if state is None or state.fail_count or state.last_sync <= self._since:
            return
        for line in read_job_log(self._reader.session(), job):
            if match := _NETWORK_USED.search(line):
                self.reached.add((state.target, match[1]))

    def _get_rows_or_empty(self, path: str, params: dict[str, Any] | None = None) -> list[Mapping[str, Any]]:
        return list(get_or_none(self._reader.session(), path, params) or ())
