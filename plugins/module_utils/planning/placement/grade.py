# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one ranking of targets. The plan and the check just before a move both use it, so that they agree."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import NamedTuple

from ...checks.finding import Finding
from ...checks.local_networks import JOINED, SPLIT
from ...checks.placement import YIELDS
from ...checks.protection import BACKUP_LOST
from ...checks.receiving_pool import UNHEALTHY, is_unhealthy
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.replica import judge_replica


class TargetGrade(NamedTuple):
    """The drawbacks of a target that a guest may use. Less is better, and an earlier field outweighs all later ones.

    :ivar missing_replicas: the number of guests that have replicas, but none on the target. The move would displace a
        replica.
    :ivar breaches: the number of preferred placement rules that would yield, of backups that would end, and of
        networks whose guests would be separated or joined.
    :ivar incomplete_replicas: the number of guests whose replica on the target lacks data, unlike another one.
    :ivar unhealthy_pool: whether the data would go to a pool that is in trouble.
    """

    missing_replicas: int = 0
    breaches: int = 0
    incomplete_replicas: int = 0
    unhealthy_pool: bool = False


FLAWLESS = TargetGrade()


def missing_replicas(target: str, replicas: Collection[Collection[str]]) -> int:
    """Count the guests that have replicas, but none on the target.

    :param replicas: for each guest, the nodes that have a copy of it.
    """
    return sum(target not in nodes for nodes in replicas if nodes)


def nodes_with_worse_copy(state: ClusterState, jobs: Collection[ReplicationJob]) -> set[str]:
    """Return the targets of a guest's jobs whose copy is not complete, if another one is."""
    if len(jobs) < 2:
        return set()
    lacking = {job.target for job in jobs if not judge_replica(state, job).presumed}
    return lacking if len(lacking) < len(jobs) else set()


def has_unhealthy_pool(state: ClusterState, node: str, storages: Iterable[str]) -> bool:
    """Return whether one of these storages is on a pool of the node that is in trouble."""
    statuses = (state.storage_on(storage, node) for storage in storages)
    return any(status is not None and is_unhealthy(status.health) for status in statuses)


def grade_by_findings(
    target: str, replicas: Collection[str], findings: Collection[Finding], worse_copies: Collection[str] = ()
) -> TargetGrade:
    """Return the grade of a target from the findings about the move there.

    :param replicas: the nodes that have a copy of the guest.
    :param worse_copies: see :func:`nodes_with_worse_copy`.
    """
    return TargetGrade(
        missing_replicas=missing_replicas(target, [replicas]),
        breaches=sum(finding.id in (YIELDS.id, BACKUP_LOST.id, SPLIT.id, JOINED.id) for finding in findings),
        incomplete_replicas=int(target in worse_copies),
        unhealthy_pool=any(finding.id == UNHEALTHY.id for finding in findings),
    )
