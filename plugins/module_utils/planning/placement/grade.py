# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one ranking of targets. The plan and the check just before a move both use it, so that they agree."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from ...checks.finding import Finding
from ...checks.placement import YIELDS
from ...checks.protection import BACKUP_LOST
from ...checks.receiving_pool import UNHEALTHY


class TargetGrade(NamedTuple):
    """The drawbacks of a target that a guest may use. Less is better, and an earlier field outweighs all later ones.

    :ivar missing_replicas: the number of guests that have replicas, but none on the target. The move would displace a
        replica.
    :ivar breaches: the number of preferred placement rules that would yield, and of backups that would end.
    :ivar unhealthy_pool: whether the data would go to a pool that is in trouble.
    """

    missing_replicas: int = 0
    breaches: int = 0
    unhealthy_pool: bool = False


FLAWLESS = TargetGrade()


def missing_replicas(target: str, replicas: Collection[Collection[str]]) -> int:
    """Count the guests that have replicas, but none on the target.

    :param replicas: for each guest, the nodes that have a copy of it.
    """
    return sum(target not in nodes for nodes in replicas if nodes)


def grade_by_findings(target: str, replicas: Collection[str], findings: Collection[Finding]) -> TargetGrade:
    """Return the grade of a target from the findings about the move there.

    :param replicas: the nodes that have a copy of the guest.
    """
    return TargetGrade(
        missing_replicas=missing_replicas(target, [replicas]),
        breaches=sum(finding.id in (YIELDS.id, BACKUP_LOST.id) for finding in findings),
        unhealthy_pool=any(finding.id == UNHEALTHY.id for finding in findings),
    )
