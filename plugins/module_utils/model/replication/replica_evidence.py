# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What was read about replicas. :mod:`replica` judges it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from ..zfs.datasets import NodeDatasets


@dataclass(frozen=True, slots=True)
class LoggedVolumes:
    """The volumes of a copy, as the log of a run names them.

    :ivar sent: volumes that the copy has.
    :ivar new: volumes that a later run sends for the first time.
    :ivar complete: whether the copy is known to have no other volumes than ``sent``.
    """

    sent: frozenset[str] = frozenset()
    new: frozenset[str] = frozenset()
    complete: bool = False


def logged_volumes(lines: Iterable[str], last_sync: int) -> LoggedVolumes:
    """Return the volumes of the copy made at ``last_sync``, by the log of the run that made it or of a later one.

    A node that the guest has left has an older log, so a line only counts with the snapshot of that copy.
    """
    text = "\n".join(lines)
    snapshot = rf"__replicate_\S+_{last_sync}__"
    made = re.findall(rf"^create snapshot '{snapshot}' on (\S+)$", text, re.MULTILINE)
    if made:
        return LoggedVolumes(frozenset(made), complete=True)
    return LoggedVolumes(
        frozenset(re.findall(rf"^incremental sync '(\S+)' \({snapshot} => ", text, re.MULTILINE)),
        frozenset(re.findall(r"^full sync '(\S+)' ", text, re.MULTILINE)),
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplicaEvidence:
    """Everything that was read about the copies of guests. What is not in it is unknown.

    :ivar datasets: the datasets of all ZFS storages, by node; only of the nodes whose shell has answered.
    :ivar unsettled: the guests whose datasets may have changed between the listings of their nodes.
    :ivar volumes: the names of the volumes that the API lists, by node and storage ID.
    :ivar logs: the volumes that the log of each job names, by job ID.
    :ivar causes: why jobs fail, by job ID.
    :ivar unexplained: the IDs of the failing jobs whose log is not that of the failed run.
    :ivar booted_at: the Unix time at which each node has booted.
    """

    datasets: Mapping[str, NodeDatasets] = field(default_factory=dict)
    unsettled: frozenset[int] = frozenset()
    volumes: Mapping[tuple[str, str], frozenset[str]] = field(default_factory=dict)
    logs: Mapping[str, LoggedVolumes] = field(default_factory=dict)
    causes: Mapping[str, str] = field(default_factory=dict)
    unexplained: frozenset[str] = frozenset()
    booted_at: Mapping[str, int] = field(default_factory=dict)
