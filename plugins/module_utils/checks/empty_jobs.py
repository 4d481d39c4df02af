# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replication jobs without a volume. Each run fails, also the one inside a migration (docs/proxmox-ve.md §6.4)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ..common.quantity import join_with_and
from ..model.moves.move import MoveFacts
from ..model.replication.jobs import ReplicationJob
from ..model.state import ClusterState
from ..model.verdicts.empty_jobs import has_no_volume_to_send
from .finding import Finding
from .replication import CANNOT, EMPTY


def check_job_to_target_has_volumes(move: MoveFacts) -> Iterator[Finding]:
    """Refuse a migration that runs a job without volumes. It runs a disabled job too."""
    guest, target = move.guest, move.target.name
    for job in move.replication:
        if job.target == target and job.removing is None and has_no_volume_to_send(move.state, guest.vmid):
            yield CANNOT.found(
                f"{guest.label} has no disk to replicate, so job {job.id} fails, and with it the migration to {target}",
                EMPTY.remedy,
                node=target,
                job=job.id,
            )


def check_jobs_keep_volumes(
    jobs: Sequence[ReplicationJob], before: ClusterState, after: ClusterState
) -> Iterator[Finding]:
    """Report that the one guest of these states loses the last volume that its jobs send."""
    (guest,) = after.guests
    if jobs and has_no_volume_to_send(after, guest.vmid) and not has_no_volume_to_send(before, guest.vmid):
        ids = [job.id for job in jobs]
        targets = join_with_and([job.target for job in jobs])
        barred = f"to {targets}, or live to any node" if guest.type == "qemu" else f"to {targets}"
        yield EMPTY.found(
            f"after the move, {guest.label} has no disk to replicate, so each run of job {join_with_and(ids)} fails,"
            f" and the guest cannot migrate {barred}",
            jobs=ids,
        )
