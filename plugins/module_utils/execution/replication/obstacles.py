# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What refuses a job that begins to run, whether it is new or is enabled again."""

from __future__ import annotations

from collections.abc import Sequence

from ...api.session import Session
from ...checks.encryption import check_new_replica_encryption
from ...checks.finding import Finding, Severity
from ...checks.replication_jobs import new_job_obstacles
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.zfs.zfs_space import SpaceNeed
from ...planning.replication.replica_set import GuestPlan
from .policy_request import PolicyRequest
from .read import lack_of_space_findings, missing_base_findings
from .request import ReplicationRequest


def find_obstacles(
    session: Session,
    state: ClusterState,
    plan: GuestPlan,
    request: ReplicationRequest | PolicyRequest,
    *,
    taken: dict[tuple[str, str], SpaceNeed],
    planned: Sequence[ReplicationJob] = (),
) -> list[Finding]:
    """Return why jobs of a guest could not work, would fill a pool, or would store encrypted disks in clear text.

    :param taken: the space that earlier replicas need, by node and pool. Those that fit are added.
    :param planned: the jobs that the same task creates, for all guests.
    """
    guest, new = plan.guest, [job.target for job in plan.created]
    found = new_job_obstacles(state, guest, new) if new else []
    found += [
        item for item in check_new_replica_encryption(state, guest, plan.starting) if item.id not in request.accept
    ]
    possible = [target for target in plan.first_copies if target not in plan.hindered_by(found)]
    shortages = lack_of_space_findings(session, state, guest, possible, taken)
    found += [item for item in shortages if item.id not in request.accept]
    found += missing_base_findings(session, state, guest, new, planned) if new else []
    if not request.repair:
        found += [item for item in plan.old_volumes() if item.severity is Severity.BLOCK]
    return found
