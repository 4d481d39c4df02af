# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The verdicts on replicas during a recovery, and the wait for the jobs that have to make a copy."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import Lost
from ...api.replication_log import read_failure
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.replica import Replica, judge_replica
from ...model.zfs.datasets import NodeDatasets
from ..replication.runs import POLL, AwaitedRun, RunOutcome
from ..snapshot.replica_datasets import read_dataset_evidence
from .context import Recovery


def with_evidence(run: Recovery, jobs: Collection[ReplicationJob], nodes: Collection[str]) -> ClusterState:
    """Return the cluster with the configurations of the jobs' guests, and the datasets of those nodes that answer."""
    items = run.read_configs(filter(None, map(run.stored_guest, sorted({job.guest for job in jobs}))))
    state = replace(run.state, guest_configs=tuple(item.config for item in items))
    return replace(state, replica_evidence=read_dataset_evidence(state, jobs, nodes, partial(_list_datasets, run)))


def _list_datasets(run: Recovery, nodes: Collection[str]) -> dict[str, NodeDatasets]:
    datasets: dict[str, NodeDatasets] = {}
    for node in sorted(set(nodes) - run.state.offline):
        with ignoring(Lost):
            datasets[node] = run.shell.datasets(run.state, node)
    return datasets


def _judge_replicas(run: Recovery, jobs: Collection[ReplicationJob]) -> list[Replica]:
    """Read the datasets at both ends of the jobs, and return the verdict on each replica."""
    nodes = {name for job in jobs for name in (job.source, job.target)}
    state = with_evidence(run, jobs, nodes)
    if unread := sorted(nodes - state.offline - state.replica_evidence.datasets.keys()):
        # The state of a job may be older than the failure.
        raise Lost(
            f"The replicas on {format_short_list(unread)} cannot be read. Check SSH to there, and run this again."
        )
    return [judge_replica(state, job) for job in jobs]


def _is_good(replica: Replica) -> bool:
    """Return whether the replica looks complete and its job has run successfully.

    The old disks of a returned node can look like a copy, before the job has shown that it works.
    """
    return replica.presumed and not replica.broken and bool(replica.job.last_sync)


def await_copies(run: Recovery, jobs: Iterable[ReplicationJob]) -> set[int]:
    """Run the jobs that have no good copy yet, and wait. Return the guests for which that failed."""
    if run.check:
        return set()
    session = run.session
    failed: set[int] = set()
    current = [job for job in _read_job_states(run, list(jobs)) if not job.disabled]
    waiting = {replica.job.id: replica.job for replica in _judge_replicas(run, current) if not _is_good(replica)}
    runs = {job.id: AwaitedRun.next_of(job) for job in waiting.values()}
    finished: list[ReplicationJob] = []

    def give_up(job: ReplicationJob, why: str) -> None:
        """Stop waiting for a job, and report its failure."""
        waiting.pop(job.id, None)
        failed.add(job.guest)
        run.result.failures.append(f"Replication job {job.id} to {job.target} {why}. Run this again to resume.")

    def done() -> bool:
        """Poll the awaited jobs once, and return whether none is left."""
        lost = {row["node"] for row in session.get("/nodes") if row.get("status") == "offline"}
        for source in sorted({job.source for job in waiting.values()}):
            states = {} if source in lost else {job.id: job for job in read.replication_on(session, source)}
            for job in [job for job in waiting.values() if job.source == source]:
                now = states.get(job.id)
                if now is None or now.disabled or job.target in lost:
                    give_up(job, "cannot finish, because a node went offline or the job was changed")
                    continue
                outcome = runs[job.id].advance(session, now)
                if outcome is RunOutcome.FAILED:
                    give_up(job, f"failed: {read_failure(session, now).with_cure}")
                elif outcome is RunOutcome.SUCCEEDED:
                    del waiting[job.id]
                    finished.append(now)
        return not waiting

    def describe_wait() -> str:
        return f"replication ({format_short_list(sorted(waiting))})"

    if waiting and not run.wait(done, run.request.timeout, POLL, describe_wait):
        for job in list(waiting.values()):
            give_up(job, "has not finished in time, and continues")
    for replica in _judge_replicas(run, finished):
        if not _is_good(replica):
            problems = "; ".join(filter(None, (*replica.disk_problems, replica.key_problem)))
            give_up(replica.job, f"has run, but its copy cannot be used: {problems or 'it is not complete'}")
    return failed


def _read_job_states(run: Recovery, jobs: Collection[ReplicationJob]) -> list[ReplicationJob]:
    """Return the jobs with their state, which only the nodes of their guests know."""
    ids = {job.id for job in jobs}
    found: list[ReplicationJob] = []
    for source in sorted({job.source for job in jobs}):
        reported = run.session.retry(partial(read.replication_on, run.session, source))
        found += [job for job in reported if job.id in ids]
    return found
