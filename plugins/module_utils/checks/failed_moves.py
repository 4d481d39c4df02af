# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Causes that only a failed migration, or a failed replication, has shown."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.cluster.move_failure import explain_move
from ..model.moves.move import MoveFacts
from ..model.replication.jobs import ReplicationJob
from ..model.replication.replica_failure import explain_failure
from ..model.state import ClusterState
from .finding import Finding, Kind, Severity

FAILED_BEFORE = Kind("move-failed-before", Severity.WARN)
SSH_FAILS = Kind("ssh-fails", Severity.BLOCK)


def check_recent_failures(move: MoveFacts) -> Iterator[Finding]:
    """Warn once of each cause of a recently failed migration that would also affect this move.

    It may have been fixed since, which only another attempt shows.
    """
    guest, target = move.guest, move.target.name
    failures = (item for item in move.state.failed_moves if item.would_hit(guest.vmid, guest.node, target))
    for failed in {item.symptom: item for item in failures}.values():
        explanation = explain_move(failed.symptom, failed.source, failed.target)
        yield FAILED_BEFORE.found(
            f"a migration of guest {failed.vmid} from {failed.source} to {failed.target} failed within the last hour:"
            f" {explanation.cause}",
            f"unless that is fixed, {explanation.cure}",
            node=target,
            upid=failed.upid,
            cause=failed.symptom.kind,
        )


def check_ssh_before_shutdown(move: MoveFacts) -> Iterator[Finding]:
    """Report that SSH to the target is known to fail, if the guest would be shut down before a move finds that out.

    Only the move of a container without HA tries SSH first.
    """
    guest, target = move.guest, move.target.name
    if move.live or not guest.running or (guest.type == "lxc" and not move.managed):
        return
    if known := _known_ssh_failure(move.state, guest.node, target):
        evidence, cure = known
        yield SSH_FAILS.found(
            f"{guest.label} would be shut down in vain, because SSH from {guest.node} to {target} fails: {evidence}",
            cure,
            node=target,
        ).unsure("SSH may have been repaired since")


def _known_ssh_failure(state: ClusterState, source: str, target: str) -> tuple[str, str] | None:
    """Return the newest evidence that a node cannot log in to another, and the cure; None if there is none."""
    for failed in state.failed_moves:
        if failed.symptom.is_about_ssh and failed.would_hit(0, source, target):
            explanation = explain_move(failed.symptom, failed.source, failed.target)
            return explanation.cause, explanation.cure
    job = _last_runs(state).get((source, target))
    if job is not None and job.fail_count:
        failure = explain_failure(job, state.replica_evidence.causes.get(job.id))
        if failure.kind in ("ssh-key", "root-key"):
            return f"the replication job {job.id} has failed with {failure.cause}", failure.cure
    return None


def _last_runs(state: ClusterState) -> dict[tuple[str, str], ReplicationJob]:
    """Return by source and target the enabled job that has run last. If that one works, SSH does."""
    if _last_runs not in state.indexes:
        jobs = sorted((job for job in state.replication_jobs if not job.disabled), key=lambda job: job.last_try or 0)
        state.indexes[_last_runs] = {(job.source, job.target): job for job in jobs}
    return state.indexes[_last_runs]
