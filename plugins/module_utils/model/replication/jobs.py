# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replication jobs as their guest's node sees them: ``GET /nodes/{node}/replication`` (docs/proxmox-ve.md §6.2)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from ...common.codec import from_api_row
from ...common.names import Comment, NodeName, Sentence
from ...common.propstring import parse_bool


@dataclass(frozen=True, slots=True)
class ReplicationJob:
    """A replication job with its state.

    :ivar last_sync: the Unix time of the last good run's snapshot; 0 for never.
    :ivar rate: the job's rate limit in MB/s; None for no limit.
    :ivar duration: seconds that the last run took.
    :ivar next_sync: the Unix time of the next run; 0 if the job will not run, 1 if it is being removed.
    :ivar skip_freeze: whether the job leaves the guest's file systems unfrozen. Only the job's settings have this, not
        its state.
    :ivar seen: whether the guest's node has reported the job's state. Otherwise only its settings are known.
    """

    id: str
    guest: int
    source: NodeName
    target: NodeName
    last_sync: int = 0
    fail_count: int = 0
    error: Sentence | None = None
    running: bool = False
    removing: str | None = None
    disabled: bool = False
    schedule: str = "*/15"
    rate: float | None = None
    duration: float = 0.0
    last_try: int = 0
    next_sync: int = 0
    comment: Comment | None = None
    skip_freeze: bool = False
    seen: bool = True

    @property
    def number(self) -> int:
        """Return the part of the ID after the VMID. It has no meaning."""
        tail = self.id.rpartition("-")[2]
        return int(tail) if tail.isdigit() else 0

    @property
    def waits_for_target(self) -> bool:
        """Return whether the job has failed, and is only tried again when its target is back."""
        return self.seen and self.fail_count > 0 and self.next_sync == 0

    @property
    def has_never_run_here(self) -> bool:
        """Return whether no run has succeeded on the guest's node. A migration hands the state over, a failover not."""
        return self.seen and not self.last_sync

    @property
    def missed_dataset(self) -> str:
        """The dataset that the guest's own node lacks, if the last run has failed for that; otherwise empty."""
        match = re.match(r"zfs error: cannot open '([^']+)': dataset does not exist", self.error or "")
        return match[1] if match else ""

    def has_failed_to_send(self, volid: str) -> bool:
        """Return whether the last run has failed in the transfer of a volume. The error does not say at which end."""
        words = (self.error or "").split()
        return self.fail_count > 0 and "export" in words and volid in words

    def with_state(self, state: ReplicationJob | None) -> ReplicationJob:
        """Return these settings with the state that the guest's node reports."""
        return self if state is None else replace(state, skip_freeze=self.skip_freeze)

    def describe_rate(self) -> str:
        """Return a sentence on the job's limit, with a blank before it, for a timeout. Empty if it has none."""
        return f" The rate of {self.id} limits its copy to {self.rate:g} MB/s." if self.rate else ""

    def moved(self, node: str) -> ReplicationJob:
        """Return the job after its guest has moved. A move to its target reverses it."""
        return replace(self, source=node, target=self.source if self.target == node else self.target)

    def migrated(self, node: str, now: int | None) -> ReplicationJob:
        """Return the job after a migration. One to its target runs it, even if it is disabled."""
        if self.target == node and self.disabled and self.has_never_run_here:
            return replace(self.moved(node), last_sync=now or 1)
        return self.moved(node)


def parse_replication_job(row: Mapping[str, Any]) -> ReplicationJob:
    """Read a row of ``GET /nodes/{node}/replication``, or only settings from ``GET /cluster/replication``."""
    return from_api_row(
        ReplicationJob,
        row,
        source=str(row.get("source") or ""),
        running=bool(row.get("pid")),
        removing=row.get("remove_job") or None,
        disabled=parse_bool(row.get("disable")),
        fail_count=int(row.get("fail_count") or 0),
        skip_freeze=parse_bool(row.get("skip-freeze-fs")),
        seen="last_sync" in row,
    )
