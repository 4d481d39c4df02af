# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A disk that was copied to ZFS has no replica until its guest's jobs have run, so they run right after the move.

HA may recover a guest at any moment. For such a guest, the move is only done when its replicas are complete.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from ...api import read
from ...api.errors import ApiError, PermissionDenied, TaskFailed, TimedOut
from ...api.session import Session
from ...api.task_list import DISK_MOVES, guest_history
from ...checks.corosync_link import FLOODED
from ...checks.disks import REPLICA_LOST
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.replication.jobs import ReplicationJob
from ..loans.copy_rates import CopyRates
from ..locate import read_resources
from ..replication.read import check_rights, read_verdicts
from ..replication.runs import AwaitedRun, run_jobs, why_not_repaired
from ..snapshot.paused import as_unpaused
from ..time_limit import TimeLimit


def lacks_moved_disks(session: Session, guest: Guest) -> bool:
    """Return whether a replica may still lack a disk that has moved, as after an interrupted task."""
    replicas = read_verdicts(session, [job.id for job in jobs_behind_last_move(session, guest)]).values()
    # The target already lists a volume that it is still receiving.
    return any(replica.missing or replica.unsure or replica.job.running for replica in replicas)


def jobs_behind_last_move(session: Session, guest: Guest) -> tuple[ReplicationJob, ...]:
    """Return the jobs that have not run since the guest's last disk move."""
    jobs = _enabled(as_unpaused(session, read.replication_jobs(session, guest)))
    if not jobs:
        return ()
    moves = guest_history(session, guest.vmid, guest.node).of_type(*DISK_MOVES).succeeded()
    ended = max((task.end for task in moves), default=0)
    behind = [job for job in jobs if job.last_sync < ended]
    online = _online_nodes(session) if behind else ()
    return tuple(job for job in behind if job.target in online)


def is_awaited(guest: Guest, accept: Collection[str]) -> bool:
    """Return whether a task waits for the replicas of this guest's moved disks."""
    return guest.managed and REPLICA_LOST.id not in accept


def require_may_replicate(session: Session, guests: Sequence[Guest]) -> None:
    """Refuse the disk moves of guests whose replicas would be awaited, if the user may not run their jobs."""
    try:
        if guests:
            check_rights(session, list(guests))
    except PermissionDenied as error:
        error.message += (
            f" Until its jobs have copied a moved disk, HA cannot recover {guests[0].label}. To go on anyway, set"
            f" accept={REPLICA_LOST.id}."
        )
        raise


@dataclass(slots=True)
class NewReplicas:
    """The runs of replication jobs that follow disk moves.

    :ivar rates: what limits the awaited copies. Its owner gives that back.
    :ivar warnings: a sentence for each job that was not run, and is not waited for.
    """

    session: Session
    rates: CopyRates
    warnings: list[str] = field(default_factory=list)
    _awaited: dict[str, AwaitedRun] = field(default_factory=dict)
    _guests: dict[str, Guest] = field(default_factory=dict)

    @property
    def are_awaited(self) -> bool:
        return bool(self._awaited)

    def request(self, guest: Guest, *, awaited: bool, accept: Collection[str] = (), keys: Collection[str] = ()) -> None:
        """Have each enabled job of a guest run whose target is online.

        :param keys: the disks that have moved; none if an earlier run has moved them.
        """
        online = self.session.retry(partial(_online_nodes, self.session))
        jobs = _enabled(self.session.retry(partial(read.replication_jobs, self.session, guest)))
        if awaited and FLOODED.id not in accept:
            self.rates.limit([job for job in jobs if job.target in online], keys or None)
        for job in jobs:
            if job.target not in online:
                self._warn(guest, job, f"{job.target} is offline.")
                continue
            # A run that is in progress may have begun before the move ended.
            run = AwaitedRun.next_of(job, new_snapshot=True)
            if awaited:
                self._awaited[job.id] = run
                self._guests[job.id] = guest
            try:
                run.advance(self.session, job)
            except ApiError as error:
                if not awaited:
                    self._warn(guest, job, error.message)

    def wait(self, limit: TimeLimit, **details: Any) -> None:
        """Wait until the awaited jobs have run.

        :param details: what an error adds to the result of the task.
        :raises TaskFailed: a job has failed, or its replica lacks a disk.
        :raises TimedOut: a job has not ended in time.
        """
        if not self.are_awaited:
            return
        began = self.session.clock.monotonic()
        try:
            replicas = run_jobs(self.session, list(self._awaited), limit, self.rates, self._awaited)
        except ApiError as error:
            labels = format_short_list(list(dict.fromkeys(guest.label for guest in self._guests.values())))
            error.message += f" HA cannot recover {labels} until the moved disks are replicated. Run this again."
            raise
        for id, replica in replicas.items():
            job, guest = replica.job, self._guests[id]
            why = why_not_repaired(replica)
            if not why and job.last_sync > self._awaited[id].after:
                continue
            is_late = bool(limit.base_s) and self.session.clock.monotonic() >= began + limit.seconds
            if is_late or not why:
                when = f"within {limit.seconds:g} s" if is_late else "yet"
                why = f"Job {id} has not copied them {when}.{job.describe_rate()} Run this again to wait for it."
            what = f"The disks of {guest.label} have moved, but HA cannot recover it on {job.target}"
            raise (TimedOut if is_late else TaskFailed)(f"{what}. {why}", job=id, **details)

    def _warn(self, guest: Guest, job: ReplicationJob, why: str) -> None:
        what = f"The moved disks of {guest.label} have no replica on {job.target}"
        self.warnings.append(f"{what} until the next run of job {job.id}: {why}")


def _enabled(jobs: Iterable[ReplicationJob]) -> tuple[ReplicationJob, ...]:
    return tuple(job for job in jobs if not job.disabled and job.removing is None)


def _online_nodes(session: Session) -> set[str]:
    return {node.name for node in read_resources(session).nodes if node.online}
